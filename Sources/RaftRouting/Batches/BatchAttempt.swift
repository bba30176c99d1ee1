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
    /// One for each command; empty for queries.
    private let numbers: [SessionRequest]

    static func send(_ departure: Lane.Rules.Departure, of lane: Lane, _ router: CallRouter) {
        lane.sendAlone(departure.alone[...])
        guard let batch = departure.batch else { return }
        let now = router.clock.now
        let attempt = BatchAttempt(batch, of: lane, router, now: now)
        // They find a node, or register a session, for the next batches too.
        lane.sendAlone(batch.calls[(attempt?.calls.count ?? 0)...])
        guard let attempt else {
            return send(lane.rules.withLock { $0.end(batch.number, .failed, now: now) }, of: lane, router)
        }
        let (method, request) = attempt.request
        if attempt.endTime > attempt.dueTime { lane.timer.add(attempt, of: router) }
        attempt.call(method, request, from: 0, now: now)
    }

    private init?(_ batch: Lane.Rules.Batch, of lane: Lane, _ router: CallRouter, now: Duration) {
        let isRead = lane.consistency != nil
        guard now < batch.deadline,
            let place = router.usualPlace(
                for: isRead ? ClientMethods.ask : ClientMethods.propose, isRead: isRead,
                needsLeader: lane.consistency != .local, first: isRead ? router.nextReadEndpoint : nil, now: now),
            let channel = place.channel.direct
        else { return nil }
        numbers = isRead ? [] : router.sessions?.next(upTo: batch.calls.count) ?? []
        guard isRead || !numbers.isEmpty else { return nil }
        calls = isRead ? batch.calls[...] : batch.calls[..<numbers.count]
        (self.router, self.lane, self.batch, self.place, self.channel) = (router, lane, batch, place, channel)
    }

    var dueTime: Duration { batch.deadline }

    private var endTime: Duration {
        router.options.keepsAttemptsOpen ? min(batch.lastDeadline, dueTime + Self.longestOverdue) : dueTime
    }

    /// A single call takes the method that every release has.
    private var request: (Method, [UInt8]) {
        guard let consistency = lane.consistency else {
            return calls.count == 1
                ? (
                    ClientMethods.propose,
                    ProposeRequest(command: calls[0].bytes, session: numbers[0], forwards: false).encoded()
                )
                : (
                    ClientMethods.proposeBatch,
                    ProposeBatchRequest(commands: calls.map { $0.bytes[...] }, sessions: numbers).encoded()
                )
        }
        guard calls.count > 1 else {
            let request = AskRequest(name: calls[0].name, query: calls[0].bytes, consistency: consistency)
            return (ClientMethods.ask, request.encoded())
        }
        let request = AskBatchRequest(names: calls.map(\.name), queries: calls.map(\.bytes), consistency: consistency)
        return (ClientMethods.askBatch, request.encoded())
    }

    private func response(in bytes: [UInt8]) throws(RPCStatus) -> BatchResponse {
        guard calls.count == 1 else { return try BatchResponse(decoding: bytes) }
        let value =
            lane.consistency == nil
            ? try ProposeResponse(decoding: bytes).output : try AskResponse(decoding: bytes).answer
        return BatchResponse(results: [.success(value)])
    }

    /// - Parameter first: the first call that has no result yet.
    private func call(_ method: Method, _ request: [UInt8], from first: Int, now: Duration) {
        let timeout = max(endTime - now, .milliseconds(1))
        channel.call(method, request, timeout: timeout, endsInDoubt: router.endpoints.count > 1) {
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
        if servedCount > 0, lane.consistency == nil {
            router.note(place, served: ClientMethods.propose, isRead: false, count: servedCount)
        }
        let outcomes = zip(first..., response.results).map { position, result -> Lane.Outcome in
            switch result {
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
        let isUnsupported = status.code == .unimplemented
        // The refusal of a batch says nothing about its calls.
        let goesAlone = isRefused && (isUnsupported || calls.count > 1)
        let outcomes = (first..<calls.count).map { goesAlone ? Lane.Outcome.alone : failure(at: $0, status) }
        settle(outcomes, from: first, end: isUnsupported ? .unsupported : isRefused ? .answered : .failed)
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
        if end != nil { lane.timer.remove(self) }
        let lateAnswers = progress.withLock { progress in
            progress.settledCount = first + outcomes.count
            return progress.lateAnswers
        }
        guard let lateAnswers else { return resume(outcomes, from: first, end: end) }
        for (answer, outcome) in zip(lateAnswers[first...], outcomes) {
            switch outcome {
            case .answered(let bytes): answer.end(.success(singleResponse(with: bytes)))
            case .failed(let attempt, _): answer.end(.failure(attempt.status))
            case .alone, .cancelled:
                answer.end(.failure(RPCStatus(.unavailable, "the batch was refused", wasSent: false)))
            }
        }
    }

    /// A result as a call that goes on alone expects it. No caller of a lane uses the index.
    private func singleResponse(with result: [UInt8]) -> [UInt8] {
        lane.consistency == nil
            ? ProposeResponse(output: result).encoded() : AskResponse(answer: result, index: 0).encoded()
    }

    /// The tasks continue last, so that their next calls find the numbers free and the lane idle.
    private func resume(_ outcomes: [Lane.Outcome], from first: Int, end: Lane.Rules.End?) {
        let tasks = lane.takeTasks(of: calls[first..<first + outcomes.count])
        if !numbers.isEmpty {
            let finished = outcomes.indices.lazy.filter {
                if case .failed = outcomes[$0] { tasks[$0] == nil } else { true }
            }
            router.sessions?.answered(finished.map { [numbers] in numbers[first + $0] })
        }
        if let end {
            let (now, roundTrip) = (router.clock.now, place.channel.roundTrip ?? .zero)
            let next = lane.rules.withLock { rules in
                rules.roundTrip = roundTrip
                return rules.end(batch.number, end, now: now)
            }
            Self.send(next, of: lane, router)
        }
        for (task, outcome) in zip(tasks, outcomes) { task?.resume(returning: outcome) }
    }
}
