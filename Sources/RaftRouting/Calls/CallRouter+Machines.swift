package import Raft
internal import RaftTransport

// The calls for a program's own state machine. Their first attempt is in a batch if they are safe to repeat. After that they
// find the leader, repeat and use sessions like those for keys. A traced call goes alone, because a request has one span.

extension CallRouter {
    package func propose(_ command: [UInt8], timeout: Duration?, trace: TraceContext? = nil)
        async throws(RaftClientError) -> [UInt8]
    {
        func encode(_ session: SessionRequest?) -> [UInt8] {
            ProposeRequest(command: command, session: session, forwards: options.forwardsWrites).encoded()
        }
        func decode(_ bytes: [UInt8]) throws(RPCStatus) -> [UInt8] { try ProposeResponse(decoding: bytes).output }

        guard let sessions, !options.forwardsWrites, trace == nil else {
            return try await write(ClientMethods.propose, timeout, trace: trace, encode, decode: decode)
        }
        let (begun, timeout) = (clock.now, withinBudget(timeout ?? options.timeout))
        switch await outcome(of: Lane.Call(command, begun: begun), in: lanes.commands, timeout) {
        case .answered(let output): return output
        case .alone: break
        case .cancelled(wasSent: false): throw RaftClientError(.cancelled, "the calling task was cancelled")
        case .cancelled(wasSent: true):
            throw RaftClientError(
                .outcomeUnknown,
                "the calling task was cancelled; the write may have been applied, or may still be: check before repeating it"
            )
        case .failed(let attempt, let request):
            defer { if let request { sessions.answered(request) } }
            do throws(RaftClientError) {
                return try await call(
                    ClientMethods.propose, encode(request), isRead: false, in: request, needsLeader: true, first: nil,
                    after: attempt, traced: nil, timeout, decode: decode)
            } catch {
                // Then no attempt has had an effect.
                guard error.code == .sessionExpired else { throw error }
            }
        }
        return try await write(ClientMethods.propose, max(begun + timeout - clock.now, .zero), encode, decode: decode)
    }

    /// Returns the answer to a query without a known one.
    package func answer(to request: AskRequest, timeout: Duration?, trace: TraceContext? = nil)
        async throws(RaftClientError) -> [UInt8]
    {
        guard trace == nil, let lane = lanes.queries.first(where: { $0.consistency == request.consistency }) else {
            return try await ask(request, timeout: timeout, trace: trace).answer
        }
        let (begun, timeout) = (clock.now, withinBudget(timeout ?? options.timeout))
        switch await outcome(of: Lane.Call(name: request.name, request.query, begun: begun), in: lane, timeout) {
        case .answered(let answer): return answer
        case .alone: return try await ask(request, timeout: max(begun + timeout - clock.now, .zero)).answer
        case .cancelled: throw RaftClientError(.cancelled, "the calling task was cancelled")
        case .failed(let attempt, _):
            return try await call(
                ClientMethods.ask, request.encoded(), isRead: true,
                needsLeader: Consistency(request.consistency).needsLeader, first: nil, after: attempt, traced: nil,
                timeout
            ) { bytes throws(RPCStatus) in try AskResponse(decoding: bytes).answer }
        }
    }

    private func outcome(of call: Lane.Call, in lane: Lane, _ timeout: Duration) async -> Lane.Outcome {
        await lane.outcome(of: call, until: call.begun + timeout) { BatchAttempt.send($0, of: lane, self) }
    }
}
