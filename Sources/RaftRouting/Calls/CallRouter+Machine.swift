internal import Raft
internal import RaftTransport

// The calls for a program's own state machine. They find the leader, repeat and use sessions like those for keys.

extension CallRouter {
    package func propose(_ command: [UInt8], timeout: Duration?) async throws(RaftClientError) -> [UInt8] {
        try await write(ClientMethods.propose, timeout) {
            ProposeRequest(command: command, session: $0, forwards: options.forwardsWrites).encoded()
        } decode: { bytes throws(RPCStatus) in
            try ProposeResponse(decoding: bytes).output
        }
    }

    /// With a known answer, the node waits for another one, for up to ``ClientMethods/longestPoll``.
    package func ask(_ request: AskRequest, timeout: Duration?) async throws(RaftClientError) -> AskResponse {
        try await call(
            request.known.isEmpty ? ClientMethods.ask : ClientMethods.awaitChange, request.encoded(), isRead: true,
            needsLeader: Consistency(request.consistency).needsLeader, first: nextReadEndpoint, timeout
        ) { bytes throws(RPCStatus) in try AskResponse(decoding: bytes) }
    }

    /// The timeout of one attempt of a call that is safe to repeat.
    func attemptTimeout(of method: Method) -> Duration {
        let waits = method.id == ClientMethods.awaitChange.id && method.purpose == .client
        return waits ? options.readAttemptTimeout + ClientMethods.longestPoll : options.readAttemptTimeout
    }
}
