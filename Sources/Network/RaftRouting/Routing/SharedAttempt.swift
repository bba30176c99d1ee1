internal import Raft

/// An operation that runs once for several callers, each of which waits for it only until its own deadline.
///
/// A plain `Task` is not enough: a caller that awaits its value cannot stop waiting before the task ends.
final class SharedAttempt<Value: Sendable>: Sendable {
    private struct State {
        var value: Value?
        var nextWaiter = 0
        var waiting: [Int: CheckedContinuation<Value?, Never>] = [:]
        /// The waiters whose time was over before they started to wait.
        var late: Set<Int> = []
        /// Called at the end, in this order.
        var observers: [@Sendable () -> Void] = []
        /// The task that runs the operation.
        var task: Task<Void, Never>?
    }
    private let state = Locked(State())
    /// Runs the tasks of this attempt; nil for the default executor.
    private let executor: (any TaskExecutor)?

    init(on executor: (any TaskExecutor)? = nil) { self.executor = executor }

    /// Starts the operation in its own task, so that it does not depend on the caller that started it.
    func begin(_ body: @escaping @Sendable () async -> Value) {
        let task = Task(executorPreference: executor) { self.end(await body()) }
        state.withLock { if $0.value == nil { $0.task = task } }
    }

    /// Cancels the operation. It still ends with a value.
    func cancel() { state.withLock { $0.task }?.cancel() }

    /// The same for an operation that may have no task, and then ends with `value`.
    func cancel(orEndWith value: Value) {
        guard let task = state.withLock({ $0.task }) else { return end(value) }
        task.cancel()
    }

    /// Sets the value. Only the first one counts.
    func end(_ value: Value) {
        // Resume the waiters in the order of their arrival.
        let (waiting, observers) = state.withLock { state in
            state.value = state.value ?? value
            state.task = nil
            defer { (state.waiting, state.observers) = ([:], []) }
            return (state.waiting.sorted { $0.key < $1.key }, state.observers)
        }
        for (_, waiter) in waiting { waiter.resume(returning: value) }
        for observer in observers { observer() }
    }

    /// The value, if the operation has ended.
    var result: Value? { state.withLock { $0.value } }

    /// Calls `body` when the operation ends, or at once if it has.
    func whenEnded(_ body: @escaping @Sendable () -> Void) {
        let hasEnded = state.withLock { state in
            if state.value == nil { state.observers.append(body) }
            return state.value != nil
        }
        if hasEnded { body() }
    }

    /// Waits for the result without a limit.
    func value() async -> Value {
        while true {
            // Without a waiter number, `giveUp(_:)` cannot end the wait.
            if let value = await wait(as: nil) { return value }
        }
    }

    /// Waits for the result. Returns nil after `limit`, or if the caller's task is cancelled.
    func value(within limit: Duration, on clock: any ClientClock) async -> Value? {
        let waiter = state.withLock { state in
            state.nextWaiter += 1
            return state.nextWaiter
        }
        let timer = Task(executorPreference: executor) {
            try? await clock.waitOut(limit)
            self.giveUp(waiter)
        }
        defer { timer.cancel() }
        return await withTaskCancellationHandler {
            await wait(as: waiter)
        } onCancel: {
            giveUp(waiter)
        }
    }

    private func wait(as waiter: Int?) async -> Value? {
        await withCheckedContinuation { continuation in
            let isOver = state.withLock { state in
                if state.value != nil { return true }
                if let waiter, state.late.remove(waiter) != nil { return true }
                if waiter == nil { state.nextWaiter += 1 }
                state.waiting[waiter ?? state.nextWaiter] = continuation
                return false
            }
            if isOver { continuation.resume(returning: state.withLock { $0.value }) }
        }
    }

    private func giveUp(_ waiter: Int) {
        let continuation = state.withLock { state -> CheckedContinuation<Value?, Never>? in
            if let continuation = state.waiting.removeValue(forKey: waiter) { return continuation }
            state.late.insert(waiter)
            return nil
        }
        continuation?.resume(returning: nil)
    }
}
