internal import Raft
internal import RaftTransport

// The writes of one key. While many are on their way, their first attempt is in a batch.

extension CallRouter {
    /// - Parameter byteCount: the size of key and value.
    func writeKey<Response>(
        _ method: Method, byteCount: Int, _ timeout: Duration?, _ encode: (SessionRequest?) -> [UInt8],
        decode: (_ bytes: [UInt8]) throws(RPCStatus) -> Response
    ) async throws(RaftClientError) -> Response {
        let begun = clock.now
        let lane = lane(forWrites: method)
        if let lane, !lane.beginBypass(byteCount: byteCount) {
            let response = try await response(to: encode(nil), in: lane, begun: begun, timeout)
            return try Self.result(ofWrite: response, decode).get()
        }
        defer { lane?.endBypass() }
        return try await write(method, timeout, encode, decode: decode)
    }

    /// The same without a task, for a client without sessions.
    func beginWritingKey<Response: Sendable>(
        _ method: Method, _ request: [UInt8], _ timeout: Duration?,
        _ completion: @escaping @Sendable (Result<Response, RaftClientError>) -> Void,
        decode: @escaping @Sendable (_ bytes: [UInt8]) throws(RPCStatus) -> Response
    ) {
        let begun = clock.now
        let lane = lane(forWrites: method)
        guard let lane, !lane.beginBypass(byteCount: request.count) else {
            return begin(
                method, request, isRead: false, at: begun, bypassing: lane, timeout, completion, decode: decode)
        }
        let timeout = timeout?.bounded ?? options.timeout
        lane.add(request, begun: begun, timeout: timeout, of: self) { [self] outcome in
            switch outcome {
            case .answered(let response): completion(Self.result(ofWrite: response, decode))
            case .alone:
                let left = max(begun + timeout - clock.now, .zero)
                begin(method, request, isRead: false, left, completion, decode: decode)
            case .failed(let attempt, _):
                inTask(completion) { () throws(RaftClientError) in
                    try await self.call(
                        method, request, isRead: false, needsLeader: true, first: nil, after: attempt, traced: nil,
                        timeout, decode: decode)
                }
            case .cancelled: preconditionFailure("only a task can be cancelled")
            }
        }
    }

    private static func result<Response>(
        ofWrite response: [UInt8], _ decode: (_ bytes: [UInt8]) throws(RPCStatus) -> Response
    ) -> Result<Response, RaftClientError> {
        do throws(RPCStatus) { return .success(try decode(response)) } catch {
            let advice = "the write may have been applied: check before repeating it"
            return .failure(RaftClientError(.outcomeUnknown, "the answer cannot be read: \(error.message); \(advice)"))
        }
    }
}
