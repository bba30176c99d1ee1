internal import Logging
internal import Raft

/// Passes the lines of a group to its host's logger. What thousands of groups say at once must not flood it: their usual
/// messages become debug lines, and of the others ten a second are kept.
struct GroupLog: LogHandler {
    final class Budget: Sendable {
        private let state = Locked((since: Instant.zero, count: 0, skipped: 0))
        private let loop: any Loop

        init(_ loop: any Loop) { self.loop = loop }

        /// Returns how many lines were left out before this one; nil to leave it out, too.
        func admit() -> Int? {
            let now = loop.now
            return state.withLock { state in
                if now - state.since >= .seconds(1) { (state.since, state.count) = (now, 0) }
                state.count += 1
                defer { state.skipped = state.count > 10 ? state.skipped + 1 : 0 }
                return state.count > 10 ? nil : state.skipped
            }
        }
    }

    private let host: Logger
    private let budget: Budget
    private let group: String
    var logLevel: Logger.Level
    /// The node adds only its id, which is the host's.
    var metadata: Logger.Metadata {
        get { [:] }
        set {}
    }

    init(_ group: String, _ host: Logger, _ budget: Budget) {
        self.group = group
        self.host = host
        self.budget = budget
        logLevel = host.logLevel <= .debug ? .info : max(host.logLevel, .notice)
    }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { nil }
        set {}
    }

    func log(event: LogEvent) {
        guard event.level > .info else { return host.debug(event.message, metadata: ["group": "\(group)"]) }
        guard let skipped = budget.admit() else { return }
        let more = skipped > 0 ? " (\(skipped) earlier lines of groups were left out)" : ""
        host.log(level: event.level, "\(event.message)\(more)", metadata: ["group": "\(group)"])
    }
}
