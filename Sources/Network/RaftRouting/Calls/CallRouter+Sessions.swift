package import Raft
package import RaftTransport

extension CallRouter {
    /// Makes a write. With sessions, it is repeated until its result is known.
    package func write<Response>(
        _ method: Method, _ timeout: Duration?, trace: TraceContext? = nil, turn: WriteGate.Turn? = nil,
        _ encode: (SessionRequest?) -> [UInt8],
        decode: (_ bytes: [UInt8]) throws(RPCStatus) -> Response
    ) async throws(RaftClientError) -> Response {
        guard let sessions else {
            return try await call(method, encode(nil), isRead: false, trace: trace, turn: turn, timeout, decode: decode)
        }
        let deadline = clock.now + (timeout?.bounded ?? options.timeout)
        while true {
            // The registration is shared, so its timeout must be long enough for callers with more time.
            let long = max(deadline - clock.now, options.timeout)
            let request = try await sessions.next(until: deadline, on: clock) { [self] in
                do throws(RaftClientError) {
                    // It ends before the caller gives up, so that the caller learns why there is no session.
                    return .success(try await register(long - long / 50))
                } catch {
                    return .failure(error)
                }
            }
            // Whatever the result, this request is not repeated after this call.
            defer { sessions.answered(request) }
            do throws(RaftClientError) {
                return try await call(
                    method, encode(request), isRead: false, in: request, trace: trace, turn: turn,
                    max(deadline - clock.now, .zero),
                    decode: decode)
            } catch {
                // `.sessionExpired` is thrown only for a first attempt, which certainly had no effect. After any other
                // attempt the error is an unknown outcome. The session has stored `.noCaller`, so only a new request can pass.
                guard error.code == .sessionExpired || error.reason == .noCaller else { throw error }
            }
        }
    }

    /// Registers a session. It is safe to repeat: an unused session expires.
    private func register(_ timeout: Duration) async throws(RaftClientError) -> SessionID {
        let request = RegisterSessionRequest(forwards: options.forwardsWrites).encoded()
        return try await call(ClientMethods.registerSession, request, isRead: true, timeout) {
            bytes throws(RPCStatus) in try RegisterSessionResponse(decoding: bytes).session
        }
    }

    package func keepSessionsAlive(timeout: Duration?) async throws(RaftClientError) {
        for session in sessions?.all ?? [] {
            let request = KeepSessionRequest(
                session: session.id, lowestUnanswered: session.lowestUnanswered, forwards: options.forwardsWrites)
            do throws(RaftClientError) {
                try await call(ClientMethods.keepSession, request.encoded(), isRead: true, timeout) {
                    bytes throws(RPCStatus) in _ = try SessionResponse(decoding: bytes)
                }
            } catch {
                guard error.code == .sessionExpired else { throw error }
                sessions?.forget(session.id)
            }
        }
    }

    func closeSessions() async {
        for session in sessions?.all ?? [] {
            sessions?.forget(session.id)
            let request = CloseSessionRequest(session: session.id, forwards: options.forwardsWrites)
                .encoded()
            do throws(RaftClientError) {
                try await call(ClientMethods.closeSession, request, isRead: true, .milliseconds(500)) {
                    bytes throws(RPCStatus) in _ = try SessionResponse(decoding: bytes)
                }
            } catch {
                return  // The sessions expire.
            }
        }
    }

}
