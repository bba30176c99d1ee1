internal import Raft

/// The time that all calls of a client have together. It runs from its first use.
package final class TimeBudget: Sendable {
    private let total: Duration
    private let clock: any ClientClock
    private let state = Locked<(begun: Duration?, extra: Duration)>((nil, .zero))

    package init(_ total: Duration, clock: (any ClientClock)? = nil) {
        self.total = total
        self.clock = clock ?? SystemClock()
    }

    /// At least a millisecond, so that a late call fails like any other that times out.
    package var remaining: Duration {
        let now = clock.now
        return state.withLock { state in
            let begun = state.begun ?? now
            state.begun = begun
            return max(begun + total + state.extra - now, .milliseconds(1))
        }
    }

    /// Leaves two seconds in which to find out what a change has done. All calls together add no more than that.
    package func allowReport() {
        let lacking = max(.seconds(2) - remaining, .zero)
        state.withLock { $0.extra = min($0.extra + lacking, .seconds(2)) }
    }
}

extension CallRouter {
    func withinBudget(_ timeout: Duration) -> Duration {
        guard let budget = options.budget else { return timeout }
        return min(timeout, budget.remaining)
    }
}
