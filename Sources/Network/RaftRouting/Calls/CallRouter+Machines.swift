package import Raft
internal import RaftTransport

// The calls for a program's own state machine. Their first attempt is in a batch if they are safe to repeat. After that they
// find the leader, repeat and use sessions like those for keys. A traced call goes alone, because a request has one span.

extension CallRouter {
    /// Applies a command, and returns its output. If the caller has used the idempotency key, it returns the first output.
    package func write(command: [UInt8], key: String? = nil, timeout: Duration?, trace: TraceContext? = nil)
        async throws(RaftClientError) -> [UInt8]
    {
        try await result(of: command, key: key, wantsID: false, timeout: timeout, trace: trace)
    }

    /// Also returns the id of the entry that has applied the command.
    package func writeWithID(command: [UInt8], key: String? = nil, timeout: Duration?, trace: TraceContext? = nil)
        async throws(RaftClientError) -> (output: [UInt8], id: LogID)
    {
        let response: ProposeResponse
        let bytes = try await result(of: command, key: key, wantsID: true, timeout: timeout, trace: trace)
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

    private func result(of command: [UInt8], key: String?, wantsID: Bool, timeout: Duration?, trace: TraceContext?)
        async throws(RaftClientError) -> [UInt8]
    {
        if let key {
            do throws(RaftError) { try KeyHash.check(key) } catch { throw RaftClientError(.refused, error.message) }
        }
        let turn = try await turn(for: command, timeout: timeout)
        defer { gate.leave(turn) }
        let lane = lanes.commands(hasKeys: key != nil, wantsIDs: wantsID)
        let call = Lane.Call(
            name: key ?? "", command, begun: turn.deadline - turn.timeout, maximumBatchCount: turn.maximumBatchCount)
        let result: [UInt8]
        do throws(RaftClientError) {
            if sessions != nil, !options.forwardsWrites, trace == nil {
                result = try await self.result(of: call, in: lane, turn: turn, turn.timeout)
            } else {
                result = try await write(lane.method, turn.timeLeft(now: clock.now), trace: trace, turn: turn) {
                    lane.kind.request(for: call, in: $0, forwards: options.forwardsWrites)
                } decode: { bytes throws(RPCStatus) in
                    try lane.kind.result(in: bytes)
                }
            }
        } catch {
            throw key == nil ? error : error.forKeyedCommand
        }
        turn.isAnswered = true
        return result
    }

    /// Waits until a command may be sent. The caller must leave the gate afterwards.
    private func turn(for command: [UInt8], timeout: Duration?) async throws(RaftClientError) -> WriteGate.Turn {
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

extension RaftClientError {
    /// This error for a call with an idempotency key. A quarantine refuses the call before its key is looked up.
    package func withKey(of noun: String) -> RaftClientError {
        guard code == .refused, reason == .held else { return self }
        return RaftClientError(
            .outcomeUnknown, "an earlier \(noun) with this key may have been applied; \(message)", reason: .held)
    }

    fileprivate var forKeyedCommand: RaftClientError {
        guard code == .refused, reason == .unknownMethod else { return withKey(of: "command") }
        return RaftClientError(
            .refused, "a write with a key needs members of 0.9.0 or later; upgrade all of them: \(message)",
            reason: .node(.unsupportedByMembers))
    }
}
