internal import Raft
internal import RaftTransport

/// Calls without a task, for programs that make so many concurrent calls that the cost of a task for each would limit
/// them.
///
/// `completion` is called exactly once, and never before the method returns. Usually it runs on the event loop of the
/// connection, where it must not block or compute for long. If the call had to be repeated, it runs on any thread.
extension KeyValueClient {
    /// Does the same as ``put(_:_:timeout:)-([UInt8],_,_)``, without a task.
    public func put(
        _ key: [UInt8], _ value: [UInt8], timeout: Duration? = nil,
        completion: @escaping @Sendable (Result<PutResult, RaftClientError>) -> Void
    ) {
        guard !options.usesSessions else {
            return router.inTask(completion) { () throws(RaftClientError) in
                try await self.put(key, value, timeout: timeout)
            }
        }
        let request = PutRequest(key: key, value: value, forwards: options.forwardsWrites)
        router.begin(ClientMethods.put, request.encoded(), isRead: false, timeout, completion) {
            bytes throws(RPCStatus) in try PutResult(decoding: bytes)
        }
    }

    /// Does the same as ``compareAndSwap(_:expecting:_:timeout:)-([UInt8],_,_,_)``, without a task.
    public func compareAndSwap(
        _ key: [UInt8], expecting expectation: KeyExpectation, _ value: [UInt8], timeout: Duration? = nil,
        completion: @escaping @Sendable (Result<SwapResult, RaftClientError>) -> Void
    ) {
        guard !options.usesSessions else {
            return router.inTask(completion) { () throws(RaftClientError) in
                try await self.compareAndSwap(key, expecting: expectation, value, timeout: timeout)
            }
        }
        let request = CompareAndSwapRequest(
            key: key, expectation: expectation, value: value, forwards: options.forwardsWrites)
        router.begin(ClientMethods.compareAndSwap, request.encoded(), isRead: false, timeout, completion) {
            bytes throws(RPCStatus) in try SwapResult(decoding: bytes)
        }
    }

    /// Does the same as ``get(_:_:timeout:)-([UInt8],_,_)``, without a task.
    public func get(
        _ key: [UInt8], _ consistency: Consistency = .linearizable, timeout: Duration? = nil,
        completion: @escaping @Sendable (Result<KeyValue?, RaftClientError>) -> Void
    ) {
        let request = GetRequest(key: key, consistency: consistency)
        router.begin(
            ClientMethods.get, request.encoded(), isRead: true, needsLeader: consistency.needsLeader,
            first: router.nextReadEndpoint, timeout, completion
        ) {
            bytes throws(RPCStatus) in try GetResponse(decoding: bytes, key: key).found
        }
    }

}
