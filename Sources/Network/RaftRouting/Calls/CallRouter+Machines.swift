package import Raft
internal import RaftTransport

// The calls for a program's own state machine. Their first attempt is in a batch if they are safe to repeat. After that they
// find the leader, repeat and use sessions like those for keys. A traced call goes alone, because a request has one span.

extension CallRouter {
    /// Applies a command, and returns its output.
    package func write(command: [UInt8], timeout: Duration?, trace: TraceContext? = nil)
        async throws(RaftClientError) -> [UInt8]
    {
        try await result(of: command, in: lanes.commands, timeout: timeout, trace: trace)
    }

    /// Also returns the id of the entry that has applied the command.
    package func writeWithID(command: [UInt8], timeout: Duration?, trace: TraceContext? = nil)
        async throws(RaftClientError) -> (output: [UInt8], id: LogID)
    {
        let response: ProposeResponse
        let bytes = try await result(of: command, in: lanes.commandsWithIDs, timeout: timeout, trace: trace)
        do throws(RPCStatus) { response = try ProposeResponse(decoding: bytes) } catch {
            throw RaftClientError(
                .outcomeUnknown, "the command was applied, but the answer cannot be read: \(error.message)")
        }
        guard let id = response.id else {
            throw RaftClientError(
                .outcomeUnknown,
                "the command was applied, so do not repeat it, but a member before 0.9.0 cannot name its entry; upgrade all members, and call `write` instead of `writeWithID` until then",
                reason: .node(.replyDropped))
        }
        return (response.output, id)
    }

    private func result(of command: [UInt8], in lane: Lane, timeout: Duration?, trace: TraceContext?)
        async throws(RaftClientError) -> [UInt8]
    {
        let turn = try await turn(for: command, timeout: timeout)
        defer { gate.leave(turn) }
        let result: [UInt8]
        if sessions != nil, !options.forwardsWrites, trace == nil {
            let call = Lane.Call(
                command, begun: turn.deadline - turn.timeout, maximumBatchCount: turn.maximumBatchCount)
            result = try await self.result(of: call, in: lane, turn: turn, turn.timeout)
        } else {
            let wantsID = lane === lanes.commandsWithIDs
            result = try await write(ClientMethods.propose, turn.timeLeft(now: clock.now), trace: trace, turn: turn) {
                ProposeRequest(command: command, session: $0, forwards: options.forwardsWrites, wantsID: wantsID)
                    .encoded()
            } decode: { bytes throws(RPCStatus) in
                try lane.kind.result(in: bytes)
            }
        }
        turn.isAnswered = true
        return result
    }

    /// Waits until a command may be sent. The caller must leave the gate afterwards.
    func turn(for command: [UInt8], timeout: Duration?) async throws(RaftClientError) -> WriteGate.Turn {
        let timeout = timeout?.bounded ?? options.timeout
        let turn = WriteGate.Turn(size: command.count, timeout: timeout, deadline: clock.now + timeout)
        do { try await gate.enter(turn) } catch {
            guard error.code == .unavailable else { throw error }
            throw RaftClientError(
                .unavailable, "no node served the call within \(timeout): \(error.message)", reason: error.reason)
        }
        return turn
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
