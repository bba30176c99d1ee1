/// Counts the calls of `write` and `query` that have no answer yet, so that a graceful stop can wait for them.
final class OpenCalls: Sendable {
    private struct State {
        var count = 0
        var isClosed = false
        var waiting: [@Sendable () -> Void] = []
    }
    private let state = Locked(State())

    /// Returns false once the node is stopping. Otherwise the caller must call ``end()``.
    func begin() -> Bool {
        state.withLock { state in
            if !state.isClosed { state.count += 1 }
            return !state.isClosed
        }
    }

    func end(count: Int = 1) {
        let isLast = state.withLock { state in
            state.count -= count
            return state.count == 0 && state.isClosed
        }
        if isLast { release() }
    }

    /// Accepts no more calls. Calls `done` once the open ones have their answers, or after `limit`.
    func close(within limit: Duration, on loop: any Loop, _ done: @escaping @Sendable () -> Void) {
        let mustWait = state.withLock { state in
            state.isClosed = true
            if state.count > 0 { state.waiting.append(done) }
            return state.count > 0
        }
        guard mustWait else { return done() }
        loop.after(limit, Block { [self] in release() })
    }

    private func release() {
        for done in state.withLock({ exchange(&$0.waiting, with: []) }) { done() }
    }
}
