internal import Raft
internal import RaftTransport

/// The attempts of one call that may still be answered. Used by one task at a time.
///
/// A node that answers pings but not the call may be stuck, or may be running slow code of a program. The client cannot
/// tell. So after a while it asks other nodes, but keeps the overdue attempt open, and takes the first answer of any.
///
/// Invariant: between attempts, at most one is open at each node.
final class OpenAttempts {
    typealias Answer = SharedAttempt<Result<[UInt8], RPCStatus>>

    enum Outcome {
        case answered([UInt8], by: String)
        case failed(RPCStatus, at: String)
        /// The attempt stays open.
        case overdue
    }

    private struct Attempt {
        let endpoint: String
        let answer: Answer
        /// Whether the call has come back to this node, and has waited for this attempt again.
        var wasAwaitedAgain = false
    }

    static var overdueStatus: RPCStatus { RPCStatus(.deadlineExceeded, "no answer in time") }
    /// Lets the connection report a timeout itself, because it knows whether the request was sent.
    private static let grace = Duration.milliseconds(50)

    private let clock: any ClientClock
    private let executor: (any TaskExecutor)?
    /// After this time an attempt is overdue.
    private let patience: Duration
    private var attempts: [Attempt] = []
    private var hasLostAnswer = false
    /// Ends when any attempt does.
    private let change: Locked<SharedAttempt<Bool>?> = Locked(nil)

    init(patience: Duration, clock: any ClientClock, executor: (any TaskExecutor)?) {
        self.patience = patience
        self.clock = clock
        self.executor = executor
    }

    /// Whether an attempt of a write whose end was not returned as an ``Outcome`` may have had an effect.
    var mayHaveHappened: Bool {
        hasLostAnswer
            || attempts.contains { attempt in
                guard case .failure(let status)? = attempt.answer.result else { return true }
                return CallPolicy.mayHaveHappened(status)
            }
    }

    /// The answer to an overdue attempt, if one has arrived.
    var lateAnswer: [UInt8]? { attempts.lazy.compactMap { try? $0.answer.result?.get() }.first }

    func add(_ answer: Answer, at endpoint: String) {
        attempts.append(Attempt(endpoint: endpoint, answer: answer))
        answer.whenEnded { [change] in change.withLock { $0 }?.end(true) }
    }

    func cancelAll() { for attempt in attempts { attempt.answer.cancel() } }

    /// Asks a node, and waits until its answer is overdue, or any node has decided the call.
    ///
    /// - Parameter left: the time until the call's deadline.
    func ask(
        _ endpoint: String, within left: Duration,
        _ send: @escaping @Sendable (_ timeout: Duration) async -> Result<[UInt8], RPCStatus>
    ) async -> Outcome {
        if let outcome = takeOutcome(awaiting: nil) { return outcome }
        let limit = left > patience ? patience : left + Self.grace
        guard let earlier = attempts.firstIndex(where: { $0.endpoint == endpoint }) else {
            return await outcome(of: begin(at: endpoint) { await send(left) }, within: limit)
        }
        // A repetition would make a slow node do its work twice.
        guard attempts[earlier].wasAwaitedAgain else {
            attempts[earlier].wasAwaitedAgain = true
            return await outcome(of: attempts[earlier].answer, within: limit)
        }
        // Perhaps only that attempt is stuck, such as on its way from there to a former leader.
        let timeout = min(left, patience)
        let repetition = begin(at: endpoint) { await send(timeout) }
        defer { abandon(repetition) }
        return await outcome(of: repetition, within: timeout + Self.grace)
    }

    private func begin(at endpoint: String, _ send: @escaping @Sendable () async -> Result<[UInt8], RPCStatus>)
        -> Answer
    {
        let answer = Answer(on: executor)
        if Task.isCancelled {
            answer.end(.failure(RPCStatus(.cancelled, "the caller cancelled", wasSent: false)))
        } else {
            answer.begin(send)
        }
        add(answer, at: endpoint)
        return answer
    }

    private func abandon(_ answer: Answer) {
        guard let position = attempts.firstIndex(where: { $0.answer === answer }) else { return }
        attempts.remove(at: position)
        answer.cancel()
        hasLostAnswer = true
    }

    private func outcome(of answer: Answer, within limit: Duration) async -> Outcome {
        let end = clock.now + limit
        while true {
            let next = SharedAttempt<Bool>(on: executor)
            change.withLock { $0 = next }
            if let outcome = takeOutcome(awaiting: answer) { return outcome }
            guard await next.value(within: max(end - clock.now, .zero), on: clock) == nil else { continue }
            if Task.isCancelled {
                answer.cancel(orEndWith: .failure(RPCStatus(.cancelled, "the caller cancelled")))
                _ = await answer.value()
            }
            return takeOutcome(awaiting: answer) ?? .overdue
        }
    }

    /// Removes attempts that have failed. The failure of an overdue one matters only if no node would answer otherwise.
    private func takeOutcome(awaiting current: Answer?) -> Outcome? {
        for attempt in attempts {
            if case .success(let bytes)? = attempt.answer.result {
                attempts.removeAll { $0.answer === attempt.answer }
                return .answered(bytes, by: attempt.endpoint)
            }
        }
        for attempt in attempts {
            guard case .failure(let status)? = attempt.answer.result else { continue }
            attempts.removeAll { $0.answer === attempt.answer }
            let isFinal = CallPolicy.judge(status, isRead: true, endpoint: attempt.endpoint).isFinal
            if isFinal || attempt.answer === current { return .failed(status, at: attempt.endpoint) }
            if CallPolicy.mayHaveHappened(status) { hasLostAnswer = true }
        }
        return nil
    }
}
