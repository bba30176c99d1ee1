internal import Raft
package import RaftTransport

// Calls whose first attempt is in a lane. If that does not answer them, each goes on by itself.

extension CallRouter {
    /// The lane for one of `WriteBatchRequest.methods`; nil if this client sends each write alone.
    package func lane(forWrites method: Method) -> Lane? { lanes.writes(method) }

    /// Makes a write in such a lane, and returns its response.
    ///
    /// - Parameter request: without a session.
    package func response(to request: [UInt8], in lane: Lane, begun: Duration, _ timeout: Duration?)
        async throws(RaftClientError) -> [UInt8]
    {
        try await result(of: Lane.Call(request, begun: begun), in: lane, timeout)
    }

    func result(of call: Lane.Call, in lane: Lane, turn: WriteGate.Turn? = nil, _ timeout: Duration?)
        async throws(RaftClientError) -> [UInt8]
    {
        let timeout = withinBudget(timeout?.bounded ?? options.timeout)
        switch await lane.outcome(of: call, timeout: timeout, of: self) {
        case .answered(let result): return result
        case .alone: return try await resultAlone(of: call, lane.kind, turn: turn, timeout)
        case .failed(let attempt, let number):
            return try await result(of: call, lane.kind, after: attempt, in: number, turn: turn, timeout)
        case .cancelled(let wasSent):
            guard wasSent, !lane.kind.isRead else {
                throw RaftClientError(.cancelled, "the calling task was cancelled")
            }
            throw RaftClientError(
                .outcomeUnknown,
                "the calling task was cancelled; the write may have been applied, or may still be: check before repeating it"
            )
        }
    }

    private func result(
        of call: Lane.Call, _ kind: LaneKind, after attempt: FailedAttempt, in number: SessionRequest?,
        turn: WriteGate.Turn?, _ timeout: Duration
    ) async throws(RaftClientError) -> [UInt8] {
        do throws(RaftClientError) {
            defer { if let number { sessions?.answered(number) } }
            return try await self.call(
                kind.method, kind.request(for: call, in: number), isRead: kind.isRead, in: number,
                needsLeader: kind.needsLeader, first: nil, after: attempt, traced: nil, turn: turn, timeout
            ) { bytes throws(RPCStatus) in try kind.result(in: bytes) }
        } catch {
            // With this error, no attempt has had an effect.
            guard number != nil, error.code == .sessionExpired else { throw error }
        }
        return try await resultAlone(of: call, kind, turn: turn, timeout)
    }

    private func resultAlone(of call: Lane.Call, _ kind: LaneKind, turn: WriteGate.Turn?, _ timeout: Duration)
        async throws(RaftClientError) -> [UInt8]
    {
        func decode(_ bytes: [UInt8]) throws(RPCStatus) -> [UInt8] { try kind.result(in: bytes) }

        let left = max(call.begun + timeout - clock.now, .zero)
        guard kind.isRead else {
            return try await write(kind.method, left, turn: turn, { kind.request(for: call, in: $0) }, decode: decode)
        }
        return try await self.call(
            kind.method, kind.request(for: call, in: nil), isRead: true, needsLeader: kind.needsLeader,
            first: nextReadEndpoint, left, decode: decode)
    }
}
