package import Raft
internal import RaftTransport

// The calls for a program's own state machine. Their first attempt is in a batch if they are safe to repeat. After that they
// find the leader, repeat and use sessions like those for keys. A traced call goes alone, because a request has one span.

extension CallRouter {
    /// Applies a command, and returns its output.
    package func write(command: [UInt8], timeout: Duration?, trace: TraceContext? = nil)
        async throws(RaftClientError) -> [UInt8]
    {
        guard batchesCommands, trace == nil else {
            return try await writeAlone(command, wantsID: false, timeout: timeout, trace: trace).output
        }
        return try await result(of: Lane.Call(command, begun: clock.now), in: lanes.commands, timeout)
    }

    /// Also returns the id of the entry that has applied the command.
    package func writeWithID(command: [UInt8], timeout: Duration?, trace: TraceContext? = nil)
        async throws(RaftClientError) -> (output: [UInt8], id: LogID)
    {
        let response: ProposeResponse
        if batchesCommands, trace == nil {
            let bytes = try await result(of: Lane.Call(command, begun: clock.now), in: lanes.commandsWithIDs, timeout)
            do throws(RPCStatus) { response = try ProposeResponse(decoding: bytes) } catch {
                throw RaftClientError(
                    .outcomeUnknown, "the command was applied, but the answer cannot be read: \(error.message)")
            }
        } else {
            response = try await writeAlone(command, wantsID: true, timeout: timeout, trace: trace)
        }
        guard let id = response.id else {
            throw RaftClientError(
                .outcomeUnknown,
                "the command was applied, so do not repeat it, but a member before 0.9.0 cannot name its entry; upgrade all members, and call `write` instead of `writeWithID` until then",
                reason: .node(.replyDropped))
        }
        return (response.output, id)
    }

    private var batchesCommands: Bool { sessions != nil && !options.forwardsWrites }

    private func writeAlone(_ command: [UInt8], wantsID: Bool, timeout: Duration?, trace: TraceContext?)
        async throws(RaftClientError) -> ProposeResponse
    {
        try await write(ClientMethods.propose, timeout, trace: trace) {
            ProposeRequest(command: command, session: $0, forwards: options.forwardsWrites, wantsID: wantsID).encoded()
        } decode: { bytes throws(RPCStatus) in
            try ProposeResponse(decoding: bytes)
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
