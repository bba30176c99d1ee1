internal import RaftTransport

// What locks and elections need from the store. Their keys are those of etcd's libraries: the name, a slash, and the
// lease in hexadecimal. So clients that use the libraries and clients of these services exclude each other.

extension EtcdKeys {
    /// The keys of everybody who wants the lock or the leadership.
    init(queue name: [UInt8]) {
        // "0" follows the slash.
        self = .range(name + [UInt8(ascii: "/")], upTo: name + [UInt8(ascii: "0")])
    }
}

/// How often a call that waits makes each of its requests if the leader changes or is missing. Each attempt waits several
/// seconds for a leader. All requests here have the same effect if they are made twice.
let waitingAttempts = 5

extension EtcdBackend {
    /// The time of a lease that the server grants because the client has none. Nobody keeps it alive.
    private static var sessionSeconds: Int64 { 60 }

    private func attempt<Value>(
        _ attempts: Int, _ request: @escaping @Sendable (@escaping Answer<Value>) -> Void,
        answer: @escaping Answer<Value>
    ) {
        request { result in
            guard case .failure(let error) = result, error.code == .unavailable, attempts > 1 else {
                return answer(result)
            }
            attempt(attempts - 1, request, answer: answer)
        }
    }

    func transact(
        _ request: EtcdTransaction, for caller: EtcdCaller, attempts: Int,
        answer: @escaping Answer<EtcdTransactionResponse>
    ) {
        attempt(attempts, { transact(request, for: caller, answer: $0) }, answer: answer)
    }

    /// Answers with the client's lease, or with a new one if that is 0.
    func session(_ lease: Int64, for caller: EtcdCaller, attempts: Int = 1, answer: @escaping Answer<Int64>) {
        guard lease == 0 else { return answer(.success(lease)) }
        let grant = EtcdLeaseGrant(seconds: Self.sessionSeconds)
        attempt(attempts, { grantLease(grant, for: caller, answer: $0) }, answer: { answer($0.map(\.id)) })
    }

    /// Sets a leader's value, and answers with the revision of that.
    func proclaim(
        _ value: [UInt8], by leader: QueuePlace, for caller: EtcdCaller, attempts: Int = 1,
        answer: @escaping Answer<Int64>
    ) {
        var put = EtcdPutRequest(key: leader.key, value: value)
        put.lease = leader.lease
        transact(EtcdTransaction([leader.exists], success: [.put(put)]), for: caller, attempts: attempts) { result in
            answer(result.flatMap { $0.succeeded ? .success($0.revision) : .failure(EtcdError.notElected) })
        }
    }

    /// Removes a place unless that has happened already, and answers with the newest revision.
    func remove(_ place: QueuePlace, for caller: EtcdCaller, attempts: Int = 1, answer: @escaping Answer<Int64>) {
        let removal = EtcdTransaction([place.exists], success: [.delete(EtcdDeleteRequest(.single(place.key)))])
        transact(removal, for: caller, attempts: attempts) { answer($0.map(\.revision)) }
    }

    /// Answers with the key of an election's leader, if there is one, and the revision at which that was so.
    func leader(
        of election: [UInt8], for caller: EtcdCaller, attempts: Int = 1,
        answer: @escaping Answer<(leader: EtcdKeyValue?, revision: Int64)>
    ) {
        var oldest = EtcdRangeRequest(EtcdKeys(queue: election))
        (oldest.target, oldest.order, oldest.limit) = (.createRevision, .ascending, 1)
        let read = oldest
        attempt(
            attempts, { range(read, for: caller, answer: $0) },
            answer: { result in answer(result.map { ($0.entries.first, $0.revision) }) })
    }
}

extension QueuePlace {
    /// The condition that the key is still the same.
    fileprivate var exists: EtcdComparison { EtcdComparison(.single(key), .createRevision(revision)) }
}
