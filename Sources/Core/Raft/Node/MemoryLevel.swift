/// How near a process is to its memory limit. A host of actors sends the raw values in its beats.
package enum MemoryLevel: UInt32, Sendable {
    case enough = 1
    /// It has no room for a larger state.
    case short
    /// Its state has kept growing, and the system is about to kill it.
    case exhausted
}
