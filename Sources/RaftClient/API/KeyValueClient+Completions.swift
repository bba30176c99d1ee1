internal import Raft
internal import RaftTransport

/// Calls without a task, for programs that make so many concurrent calls that the cost of a task for each would limit
/// them.
///
/// `completion` is called exactly once, and never before the method returns. Usually it runs on the event loop of the
/// connection, where it must not block or compute for long. If the call had to be repeated, it runs on any thread.
extension KeyValueClient {
    /// Does the same as ``put(_:_:timeout:)``, without a task.
    public func put(
        _ key: [UInt8], _ value: [UInt8], timeout: Duration? = nil,
        completion: @escaping @Sendable (Result<PutResult, RaftClientError>) -> Void
    ) {
        guard sessions == nil else {
            return inTask(completion) { () throws(RaftClientError) in
                try await self.put(key, value, timeout: timeout)
            }
        }
        let request = PutRequest(key: key, value: value, forwards: options.forwardsWrites)
        begin(ClientMethods.put, request.encoded(), isRead: false, timeout, completion) {
            bytes throws(RPCStatus) in try PutResult(decoding: bytes)
        }
    }

    /// Does the same as ``compareAndSwap(_:expecting:_:timeout:)``, without a task.
    public func compareAndSwap(
        _ key: [UInt8], expecting expectation: KeyExpectation, _ value: [UInt8], timeout: Duration? = nil,
        completion: @escaping @Sendable (Result<SwapResult, RaftClientError>) -> Void
    ) {
        guard sessions == nil else {
            return inTask(completion) { () throws(RaftClientError) in
                try await self.compareAndSwap(key, expecting: expectation, value, timeout: timeout)
            }
        }
        let request = CompareAndSwapRequest(
            key: key, expectation: expectation, value: value, forwards: options.forwardsWrites)
        begin(ClientMethods.compareAndSwap, request.encoded(), isRead: false, timeout, completion) {
            bytes throws(RPCStatus) in try SwapResult(decoding: bytes)
        }
    }

    /// Does the same as ``get(_:_:timeout:)``, without a task.
    public func get(
        _ key: [UInt8], _ consistency: Consistency = .linearizable, timeout: Duration? = nil,
        completion: @escaping @Sendable (Result<KeyValue?, RaftClientError>) -> Void
    ) {
        let request = GetRequest(key: key, consistency: consistency)
        begin(
            ClientMethods.get, request.encoded(), isRead: true, needsLeader: consistency.needsLeader,
            first: nextReadEndpoint, timeout, completion
        ) {
            bytes throws(RPCStatus) in try GetResponse(decoding: bytes, key: key).found
        }
    }

    /// Makes one attempt at the node that most likely serves the call, if it is connected. A task does everything else.
    private func begin<Response: Sendable>(
        _ method: Method, _ request: [UInt8], isRead: Bool, needsLeader: Bool = true, first: String? = nil,
        _ timeout: Duration?, _ completion: @escaping @Sendable (Result<Response, RaftClientError>) -> Void,
        decode: @escaping @Sendable (_ bytes: [UInt8]) throws(RPCStatus) -> Response
    ) {
        let begun = clock.now
        let span = beginSpan(method)
        @Sendable func tryNext(after failed: FailedAttempt? = nil) {
            inTask(completion) { () throws(RaftClientError) in
                try await self.call(
                    method, request, isRead: isRead, needsLeader: needsLeader, first: first, after: failed,
                    traced: span,
                    timeout, decode: decode)
            }
        }
        let total = timeout ?? options.timeout
        guard span == nil, total > .zero,
            let place = usualPlace(for: method, isRead: isRead, needsLeader: needsLeader, first: first, now: begun),
            let direct = place.channel.direct
        else { return tryNext() }
        let limit = isRead ? min(total, options.readAttemptTimeout) : total
        direct.call(method, request, timeout: limit, endsInDoubt: isRead && endpoints.count > 1) { [self] result in
            do throws(RPCStatus) {
                let answer = try result.get()
                note(place, served: method, isRead: isRead)
                completion(.success(try Self.read(answer, decode)))
            } catch {
                tryNext(after: FailedAttempt(endpoint: place.endpoint, status: error, begun: begun))
            }
        }
    }

    private func inTask<Response: Sendable>(
        _ completion: @escaping @Sendable (Result<Response, RaftClientError>) -> Void,
        _ body: @escaping @Sendable () async throws(RaftClientError) -> Response
    ) {
        Task(executorPreference: executor) {
            do throws(RaftClientError) { completion(.success(try await body())) } catch { completion(.failure(error)) }
        }
    }
}
