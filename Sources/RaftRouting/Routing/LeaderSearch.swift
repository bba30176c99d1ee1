internal import Raft

/// Lets one call at a time look for a new leader, at short intervals. The others wait until it has found one.
///
/// If all of them asked every node again and again, the nodes would have less time to elect a leader.
final class LeaderSearch: Sendable {
    private let current = Locked<SharedAttempt<Bool>?>(nil)
    private let executor: (any TaskExecutor)?

    init(on executor: (any TaskExecutor)?) { self.executor = executor }

    /// - Returns: whether the caller looks for the leader from now on, until it calls ``end()``.
    func begin() -> Bool {
        current.withLock { current in
            guard current == nil else { return false }
            current = SharedAttempt(on: executor)
            return true
        }
    }

    /// Wakes the calls that wait.
    func end() {
        current.withLock { current in
            defer { current = nil }
            return current
        }?.end(true)
    }

    /// Waits until the call that looks for the leader has ended, at most for `limit`.
    func wait(within limit: Duration, on clock: any ClientClock) async {
        _ = await current.withLock { $0 }?.value(within: limit, on: clock)
    }
}
