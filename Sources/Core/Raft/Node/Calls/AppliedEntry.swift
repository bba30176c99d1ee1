/// Receives the id of the entry that has applied a command, before its caller gets the output. For a command that was
/// repeated in a session, that is the first entry.
package final class AppliedEntry: Sendable {
    private let stored = Locked<LogID?>(nil)

    package init() {}

    package var id: LogID? { stored.withLock { $0 } }
    func set(_ id: LogID?) { stored.withLock { $0 = id } }
}
