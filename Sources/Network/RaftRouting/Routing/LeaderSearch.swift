internal import Raft

/// Lets one call at a time look for a new leader, at short intervals. The others wait until it has found one.
///
/// If all of them asked every node again and again, the nodes would have less time to elect a leader.
final class LeaderSearch: Sendable {
    private let current = Locked<SharedAttempt<Bool>?>(nil)
    private let executor: (any TaskExecutor)?

    /// In how many groups of one client a call looks for the leader.
    let searchCount: Locked<Int>

    init(on executor: (any TaskExecutor)?, sharing other: LeaderSearch? = nil) {
        self.executor = executor
        searchCount = other?.searchCount ?? Locked(0)
    }

    /// The shortest pause between two rounds. All groups together make 80 a second, or each one every two seconds.
    var leastPause: Duration {
        let count = searchCount.withLock { $0 }
        return count > 4 ? min(.microseconds(12_500) * count, .seconds(2)) : .zero
    }

    /// - Returns: whether the caller looks for the leader from now on, until it calls ``end()``.
    func begin() -> Bool {
        current.withLock { current in
            guard current == nil else { return false }
            current = SharedAttempt(on: executor)
            searchCount.withLock { $0 += 1 }
            return true
        }
    }

    /// Wakes the calls that wait.
    func end() {
        current.withLock { current in
            defer { current = nil }
            if current != nil { searchCount.withLock { $0 -= 1 } }
            return current
        }?.end(true)
    }

    /// Waits until the call that looks for the leader has ended, at most for `limit`.
    func wait(within limit: Duration, on clock: any ClientClock) async {
        _ = await current.withLock { $0 }?.value(within: limit, on: clock)
    }
}
