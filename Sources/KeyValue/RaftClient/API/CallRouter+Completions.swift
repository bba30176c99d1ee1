internal import Raft
internal import RaftTransport

// Calls without a task. They are in the module of their callers, so that they are specialized for each answer.

extension CallRouter {
    /// Makes one attempt at the node that most likely serves the call, if it is connected. A task does everything else.
    ///
    /// - Parameters:
    ///   - now: the time, if the caller has just read it.
    ///   - lane: the lane whose bypass ends with that attempt.
    func begin<Response: Sendable>(
        _ method: Method, _ request: [UInt8], isRead: Bool, needsLeader: Bool = true, first: String? = nil,
        at now: Duration? = nil, bypassing lane: Lane? = nil,
        _ timeout: Duration?, _ completion: @escaping @Sendable (Result<Response, RaftClientError>) -> Void,
        decode: @escaping @Sendable (_ bytes: [UInt8]) throws(RPCStatus) -> Response
    ) {
        let begun = now ?? clock.now
        let span = beginSpan(method)
        @Sendable func tryNext(after failed: FailedAttempt? = nil) {
            inTask(completion) { () throws(RaftClientError) in
                try await self.call(
                    method, request, isRead: isRead, needsLeader: needsLeader, first: first, after: failed,
                    traced: span,
                    timeout, decode: decode)
            }
        }
        let total = timeout?.bounded ?? options.timeout
        guard span == nil, total > .zero,
            let place = usualPlace(for: method, isRead: isRead, needsLeader: needsLeader, first: first, now: begun),
            let direct = place.channel.direct
        else {
            lane?.endBypass()
            return tryNext()
        }
        let limit = isRead ? min(total, options.readAttemptTimeout) : total
        direct.call(method, request, timeout: limit, endsInDoubt: isRead && hasOtherNodes) { [self] result in
            lane?.endBypass()
            do throws(RPCStatus) {
                let answer = try result.get()
                note(place, served: method, isRead: isRead)
                completion(.success(try Self.read(answer, decode)))
            } catch {
                tryNext(after: FailedAttempt(endpoint: place.endpoint, status: error, begun: begun))
            }
        }
    }

    func inTask<Response: Sendable>(
        _ completion: @escaping @Sendable (Result<Response, RaftClientError>) -> Void,
        _ body: @escaping @Sendable () async throws(RaftClientError) -> Response
    ) {
        Task(executorPreference: executor) {
            do throws(RaftClientError) { completion(.success(try await body())) } catch { completion(.failure(error)) }
        }
    }
}
