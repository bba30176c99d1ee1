/// A log store that several nodes share, so that one sync serves all of them. A write does not block a thread.
package protocol QueueingLogStore: LogStore {
    /// The ``LogStore/shortage`` after a write, or the error of ``LogStore/write(_:)``.
    typealias Outcome = Result<RaftError?, RaftError>

    /// Like ``LogStore/write(_:)``. Called on the node's loop; `completion` is called there later.
    func write(_ operations: [LogOperation], completion: @escaping @Sendable (Outcome) -> Void)
}
