internal import Raft
internal import RaftTransport

/// The first attempt of the calls in a batch, at the node that usually serves them.
///
/// A batch is never repeated. Each call that fails continues in its own task, with its own deadline and session number.
/// So do the calls of a batch that is overdue, and they still get its results: see ``OpenAttempts``.
final class BatchAttempt: Sendable {
    private struct Progress {
        /// How many calls have their outcome.
        var settledCount = 0
        /// One for each call, once the batch is overdue.
        var lateAnswers: [OpenAttempts.Answer]?
    }

    /// A batch cannot be cancelled, so it must free its place on the connection by itself. Its calls go on after that.
    private static let longestOverdue = Duration.seconds(60)

    private let progress = Locked(Progress())
    private let router: CallRouter
    private let lane: Lane
    private let batch: Lane.Rules.Batch
    private let place: NodeFinder.Place
    private let channel: any DirectChannel
    private let calls: ArraySlice<Lane.Call>
    /// One for each call; empty for queries, and without sessions.
    private let numbers: [SessionRequest]

    static func send(_ departure: Lane.Rules.Departure, of lane: Lane, _ router: CallRouter) {
        lane.sendAlone(departure.alone[...])
        if let batch = departure.batch { send(batch, of: lane, router) }
        if departure.needsTurn { sendInNextTurn(lane, router) }
    }

    private static func send(_ batch: Lane.Rules.Batch, of lane: Lane, _ router: CallRouter) {
        let now = router.clock.now
        let attempt = BatchAttempt(batch, of: lane, router, now: now)
        // They find a node, or register a session, for the next batches too.
        lane.sendAlone(batch.calls[(attempt?.calls.count ?? 0)...])
        guard let attempt else {
            return send(lane.rules.withLock { $0.end(batch.number, .failed, now: now) }, of: lane, router)
        }
        attempt.begin(now: now)
    }

    private static func sendInNextTurn(_ lane: Lane, _ router: CallRouter) {
        let sendWaiting: @Sendable () -> Void = {
            let now = router.clock.now
            send(lane.rules.withLock { $0.depart(now) }, of: lane, router)
        }
        guard let channel = place(for: lane, router, now: router.clock.now)?.channel.direct else {
            return sendWaiting()
        }
        channel.inNextTurn(sendWaiting)
    }

    private static func place(for lane: Lane, _ router: CallRouter, now: Duration) -> NodeFinder.Place? {
        let isRead = lane.kind.isRead
        return router.usualPlace(
            for: lane.method, isRead: isRead, needsLeader: lane.kind.needsLeader,
            first: isRead ? router.nextReadEndpoint : nil, now: now)
    }

    private init?(_ batch: Lane.Rules.Batch, of lane: Lane, _ router: CallRouter, now: Duration) {
        guard now < batch.deadline, let place = Self.place(for: lane, router, now: now),
            let channel = place.channel.direct
        else { return nil }
        if !lane.kind.isRead, let sessions = router.sessions {
            numbers = sessions.next(upTo: batch.calls.count)
            guard !numbers.isEmpty else { return nil }
            calls = batch.calls[..<numbers.count]
        } else {
            numbers = []
            calls = batch.calls[...]
        }
        self.router = router
        self.lane = lane
        self.batch = batch
        self.place = place
        self.channel = channel
    }

    private var isRepeatable: Bool { lane.kind.isRead || !numbers.isEmpty }

    var dueTime: Duration { batch.deadline }

    private var endTime: Duration {
        router.options.keepsAttemptsOpen ? min(batch.lastDeadline, dueTime + Self.longestOverdue) : dueTime
    }

    private var canBecomeOverdue: Bool { endTime > dueTime }

    private func begin(now: Duration) {
        if canBecomeOverdue { lane.timer.add(self, of: router) }
        if calls.count == 1 {
            call(lane.method, lane.kind.request(for: calls[0], in: numbers.first), from: 0, now: now)
        } else {
            call(lane.kind.batchMethod, lane.kind.batchRequest(for: calls, in: numbers), from: 0, now: now)
        }
    }

    private func response(in bytes: [UInt8]) throws(RPCStatus) -> BatchResponse {
        guard calls.count == 1 else { return try lane.kind.results(in: bytes) }
        return BatchResponse(results: [.success(try lane.kind.result(in: bytes))])
    }

    /// - Parameter first: the first call that has no result yet.
    private func call(_ method: Method, _ request: [UInt8], from first: Int, now: Duration) {
        let timeout = max(endTime - now, .milliseconds(1))
        channel.call(method, request, timeout: timeout, endsInDoubt: isRepeatable && router.hasOtherNodes) {
            [self] answer in
            do throws(RPCStatus) {
                try take(CallRouter.read(answer.get(), response), from: first)
            } catch {
                // Whatever a later request is told, the batch was served.
                let status =
                    first == 0 ? error : RPCStatus(.unknown, "the other results of a batch are lost: \(error.message)")
                fail(from: first, status)
            }
        }
    }

    private func take(_ response: BatchResponse, from first: Int) throws(RPCStatus) {
        let end = first + response.results.count
        guard end > first, response.rest == 0 ? end == calls.count : end < calls.count else {
            throw RPCStatus(.internal, "the answer has \(end) results for \(calls.count) calls")
        }
        let servedCount = response.results.count { if case .success = $0 { true } else { false } }
        if servedCount > 0 {
            router.note(place, served: lane.method, isRead: lane.kind.isRead, count: servedCount)
        }
        let outcomes = (first..<end).map { position -> Lane.Outcome in
            switch response.results[position - first] {
            case .success(let bytes): .answered(bytes)
            case .failure(let status): failure(at: position, status)
            }
        }
        settle(outcomes, from: first, end: response.rest == 0 ? .answered : nil)
        guard response.rest != 0 else { return }
        call(ClientMethods.readRest, ReadRestRequest(rest: response.rest).encoded(), from: end, now: router.clock.now)
    }

    private func fail(from first: Int, _ status: RPCStatus) {
        let isRefused =
            !CallPolicy.mayHaveHappened(status)
            && CallPolicy.judge(status, isRead: true, endpoint: place.endpoint).isFinal
        // The refusal of a batch says nothing about its calls.
        let goesAlone = isRefused && calls.count > 1
        let outcomes = (first..<calls.count).map { goesAlone ? Lane.Outcome.alone : failure(at: $0, status) }
        settle(outcomes, from: first, end: isRefused ? .answered : .failed)
    }

    private func failure(at position: Int, _ status: RPCStatus) -> Lane.Outcome {
        let attempt = CallRouter.FailedAttempt(
            endpoint: place.endpoint, status: place.channel.translated(status), begun: calls[position].begun)
        return .failed(attempt, numbers.isEmpty ? nil : numbers[position])
    }

    /// Lets the calls that have no outcome yet ask other nodes, too.
    func becomeOverdue() {
        let answers = calls.map { _ in OpenAttempts.Answer(on: router.executor) }
        let first = progress.withLock { progress in
            progress.lateAnswers = answers
            return progress.settledCount
        }
        guard first < calls.count else { return }
        let outcomes = (first..<calls.count).map { position in
            let attempt = CallRouter.FailedAttempt(
                overdueAt: place.endpoint, begun: calls[position].begun, lateAnswer: answers[position])
            return Lane.Outcome.failed(attempt, numbers.isEmpty ? nil : numbers[position])
        }
        resume(outcomes, from: first, end: .failed)
    }

    private func settle(_ outcomes: [Lane.Outcome], from first: Int, end: Lane.Rules.End?) {
        if end != nil, canBecomeOverdue { lane.timer.remove(self) }
        let lateAnswers = progress.withLock { progress in
            progress.settledCount = first + outcomes.count
            return progress.lateAnswers
        }
        guard let lateAnswers else { return resume(outcomes, from: first, end: end) }
        for (answer, outcome) in zip(lateAnswers[first...], outcomes) {
            switch outcome {
            case .answered(let bytes): answer.end(.success(lane.kind.response(with: bytes)))
            case .failed(let attempt, _): answer.end(.failure(attempt.status))
            case .alone, .cancelled:
                answer.end(.failure(RPCStatus(.unavailable, "the batch was refused", wasSent: false)))
            }
        }
    }

    /// Frees the numbers before the callers continue, so that their next calls find room in the sessions.
    private func resume(_ outcomes: [Lane.Outcome], from first: Int, end: Lane.Rules.End?) {
        let callers = lane.takeCallers(of: calls[first..<first + outcomes.count])
        if !numbers.isEmpty {
            let finished = outcomes.indices.lazy.filter {
                if case .failed = outcomes[$0] { callers[$0] == nil } else { true }
            }
            router.sessions?.answered(finished.map { [numbers] in numbers[first + $0] })
        }
        // A few callers are better off with an idle lane. Many should find it busy, so that their next calls share a batch.
        let gathersNextCalls = end == .answered && calls.count >= Lane.Rules.busyCount
        if let end, !gathersNextCalls { leaveLane(end) }
        let gatheringTime = gathersNextCalls ? beginGathering() : nil
        for (caller, outcome) in zip(callers, outcomes) { caller?.resume(returning: outcome) }
        guard gathersNextCalls else { return }
        guard let gatheringTime else { return leaveLane(.answered) }
        // The connection keeps this time, because the executors of the callers may be blocked.
        place.channel.run(within: gatheringTime) { [self] in leaveLane(.answered) }
    }

    private func beginGathering() -> Duration? {
        let now = router.clock.now
        return lane.rules.withLock { $0.beginGathering(after: batch.number, now: now) }
    }

    private func leaveLane(_ end: Lane.Rules.End) {
        let now = router.clock.now
        let roundTrip = place.channel.roundTrip ?? .zero
        let next = lane.rules.withLock { rules in
            rules.roundTrip = roundTrip
            return rules.end(batch.number, end, now: now)
        }
        Self.send(next, of: lane, router)
    }
}
