package import Raft
internal import RaftTransport

extension CallRouter {
    /// Applies a command unless the caller has used this idempotency key. Returns the first output and its entry.
    ///
    /// The call goes alone, because a node before 0.9.0 would ignore the keys of a batch.
    package func write(command: [UInt8], key: String, timeout: Duration?, trace: TraceContext? = nil)
        async throws(RaftClientError) -> (output: [UInt8], id: LogID)
    {
        do throws(RaftError) { try KeyHash.check(key) } catch { throw RaftClientError(.refused, error.message) }
        let turn = try await turn(for: command, timeout: timeout)
        defer { gate.leave(turn) }
        let response: ProposeResponse
        do throws(RaftClientError) {
            response = try await write(
                ClientMethods.proposeWithKey, turn.timeLeft(now: clock.now), trace: trace, turn: turn
            ) {
                ProposeRequest(
                    command: command, session: $0, forwards: options.forwardsWrites, wantsID: true, key: Array(key.utf8)
                ).encoded()
            } decode: { bytes throws(RPCStatus) in
                try ProposeResponse(decoding: bytes)
            }
        } catch {
            guard error.code == .refused, error.reason == .unknownMethod else { throw error.withKey(of: "command") }
            throw RaftClientError(
                .refused, "a write with a key needs members of 0.9.0 or later; upgrade all of them: \(error.message)",
                reason: .node(.unsupportedByMembers))
        }
        turn.isAnswered = true
        guard let id = response.id else {
            throw RaftClientError(
                .outcomeUnknown, "the command was applied, but the leader has not named its entry",
                reason: .node(.replyDropped))
        }
        return (response.output, id)
    }
}

extension RaftClientError {
    /// This error for a call with an idempotency key. A quarantine refuses the call before its key is looked up.
    package func withKey(of noun: String) -> RaftClientError {
        guard code == .refused, reason == .held else { return self }
        return RaftClientError(
            .outcomeUnknown, "an earlier \(noun) with this key may have been applied; \(message)", reason: .held)
    }
}
