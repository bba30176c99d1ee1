internal import Raft

/// Tells the batches of one lane when they are overdue.
///
/// Nearly every batch ends long before that, and is due later than the one before. So they share one sleeping task, which
/// is never cancelled and ends within the timeout of an attempt.
final class BatchTimer: Sendable {
    private struct State {
        var batches: [BatchAttempt] = []
        /// When the tasks that sleep will wake.
        var wakeTimes: [Duration] = []

        /// Returns false if a task wakes by then anyway.
        mutating func addWakeTime(_ time: Duration) -> Bool {
            guard wakeTimes.allSatisfy({ $0 > time }) else { return false }
            wakeTimes.append(time)
            return true
        }
    }
    private let state = Locked(State())

    func add(_ batch: BatchAttempt, of router: CallRouter) {
        let needsTask = state.withLock { state in
            state.batches.append(batch)
            return state.addWakeTime(batch.dueTime)
        }
        if needsTask { sleep(until: batch.dueTime, router.clock, router.executor) }
    }

    func remove(_ batch: BatchAttempt) { state.withLock { $0.batches.removeAll { $0 === batch } } }

    private func sleep(until time: Duration, _ clock: any ClientClock, _ executor: (any TaskExecutor)?) {
        SharedAttempt<Void>(on: executor).begin { [self] in
            try? await clock.waitOut(max(time - clock.now, .zero))
            for batch in takeBatches(dueAt: time) { batch.becomeOverdue() }
            if let next = planNextWake() { sleep(until: next, clock, executor) }
        }
    }

    private func takeBatches(dueAt time: Duration) -> [BatchAttempt] {
        state.withLock { state in
            let due = state.batches.filter { $0.dueTime <= time }
            state.batches.removeAll { $0.dueTime <= time }
            state.wakeTimes.removeAll { $0 == time }
            return due
        }
    }

    private func planNextWake() -> Duration? {
        state.withLock { state in
            guard let next = state.batches.map(\.dueTime).min() else { return nil }
            return state.addWakeTime(next) ? next : nil
        }
    }
}
