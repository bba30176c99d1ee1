/// Thrown by a state machine that has applied nothing of a run, and is exactly as it was before. It must keep its sessions
/// (``SessionSupport/kept``), or have none.
package enum RunPostponed: Error {
    /// The run needs too much at once. It should end before this entry, which is not its first.
    case tooLong(upTo: LogIndex)
    case noRoom(RaftError)
}
