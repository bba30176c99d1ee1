internal import Raft

/// The lanes of one group: one for commands, and one for each consistency whose queries wait for nothing of their own.
struct Lanes: Sendable {
    let commands: Lane
    let queries: [Lane]

    init(attemptTimeout: Duration) {
        commands = Lane(nil, attemptTimeout: attemptTimeout)
        queries = [ReadConsistency.linearizable, .lease, .local].map { Lane($0, attemptTimeout: attemptTimeout) }
    }
}

/// Holds the tasks whose calls wait for a batch or are in one, and continues each of them once.
final class Lane: Sendable {
    typealias Rules = LaneRules<Call>

    enum Outcome: Sendable {
        case answered([UInt8])
        /// Nothing has happened, and the caller makes the call by itself.
        case alone
        /// The caller continues as after a first attempt of its own. A command keeps its number.
        case failed(CallRouter.FailedAttempt, SessionRequest?)
        case cancelled(wasSent: Bool)
    }

    final class Call: @unchecked Sendable {
        // @unchecked: `task` is used under the lock of the lane.
        /// Empty for a command.
        let name: String
        let bytes: [UInt8]
        let begun: Duration
        fileprivate var task: UnsafeContinuation<Outcome, Never>?

        init(name: String = "", _ bytes: [UInt8], begun: Duration) {
            (self.name, self.bytes, self.begun) = (name, bytes, begun)
        }
    }

    /// Nil for commands.
    let consistency: ReadConsistency?
    let rules: Locked<Rules>
    let timer = BatchTimer()

    init(_ consistency: ReadConsistency?, attemptTimeout: Duration) {
        self.consistency = consistency
        rules = Locked(Rules(attemptTimeout: attemptTimeout))
    }

    /// - Parameter send: gets the calls that leave because of this one.
    func outcome(of call: Call, until deadline: Duration, send: (Rules.Departure) -> Void) async -> Outcome {
        await withTaskCancellationHandler {
            await withUnsafeContinuation { task in
                let (isAdded, departure) = rules.withLock { rules -> (Bool, Rules.Departure?) in
                    guard !Task.isCancelled else { return (false, nil) }
                    call.task = task
                    let byteCount = call.bytes.count + call.name.utf8.count
                    return (true, rules.add(call, byteCount: byteCount, deadline: deadline, now: call.begun))
                }
                if !isAdded { task.resume(returning: .cancelled(wasSent: false)) }
                if let departure { send(departure) }
            }
        } onCancel: {
            let (task, wasWaiting) = rules.withLock { rules in (call.task.take(), rules.remove { $0 === call }) }
            task?.resume(returning: .cancelled(wasSent: !wasWaiting))
        }
    }

    /// Returns the task of each call, which the caller must continue; nil for one that was cancelled.
    func takeTasks(of calls: ArraySlice<Call>) -> [UnsafeContinuation<Outcome, Never>?] {
        calls.isEmpty ? [] : rules.withLock { _ in calls.map { $0.task.take() } }
    }

    func sendAlone(_ calls: ArraySlice<Call>) {
        for task in takeTasks(of: calls) { task?.resume(returning: .alone) }
    }
}
