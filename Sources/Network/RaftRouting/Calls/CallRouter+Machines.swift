package import Raft
internal import RaftTransport

// The calls for a program's own state machine. Their first attempt is in a batch if they are safe to repeat. After that they
// find the leader, repeat and use sessions like those for keys. A traced call goes alone, because a request has one span.

extension CallRouter {
    package func propose(_ command: [UInt8], timeout: Duration?, trace: TraceContext? = nil)
        async throws(RaftClientError) -> [UInt8]
    {
        guard sessions != nil, !options.forwardsWrites, trace == nil else {
            return try await proposeAlone(command, timeout: timeout, trace: trace)
        }
        return try await result(of: Lane.Call(command, begun: clock.now), in: lanes.commands, timeout)
    }

    private func proposeAlone(_ command: [UInt8], timeout: Duration?, trace: TraceContext?)
        async throws(RaftClientError) -> [UInt8]
    {
        try await write(ClientMethods.propose, timeout, trace: trace) {
            ProposeRequest(command: command, session: $0, forwards: options.forwardsWrites).encoded()
        } decode: { bytes throws(RPCStatus) in
            try ProposeResponse(decoding: bytes).output
        }
    }

    /// Returns the answer to a query without a known one.
    package func answer(to request: AskRequest, timeout: Duration?, trace: TraceContext? = nil)
        async throws(RaftClientError) -> [UInt8]
    {
        guard trace == nil, let lane = lanes.queries(request.consistency) else {
            return try await ask(request, timeout: timeout, trace: trace).answer
        }
        return try await result(of: Lane.Call(name: request.name, request.query, begun: clock.now), in: lane, timeout)
    }
}
