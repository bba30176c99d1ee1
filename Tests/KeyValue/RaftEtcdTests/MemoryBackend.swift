internal import Raft
internal import RaftKeyValueModel
internal import RaftTransport

@testable internal import RaftEtcd

/// A store in memory behind etcd's client interface. It answers at once, on the calling thread.
final class MemoryBackend: EtcdBackend {
    /// The store's side of a watch. It notes what the client's side asks for.
    final class Watch: EtcdWatch {
        let request: EtcdWatchRequest
        let observer: any EtcdWatchObserver
        private let backend: MemoryBackend
        private let state = Locked<(consumedBytes: Int, progressCount: Int, isCancelled: Bool)>((0, 0, false))

        init(_ request: EtcdWatchRequest, _ observer: any EtcdWatchObserver, _ backend: MemoryBackend) {
            self.request = request
            self.observer = observer
            self.backend = backend
        }

        var consumedBytes: Int { state.withLock { $0.consumedBytes } }
        var progressCount: Int { state.withLock { $0.progressCount } }
        var isCancelled: Bool { state.withLock { $0.isCancelled } }

        func begin() { if backend.beginsWatches { observer.watchBegan(at: backend.header.revision) } }
        func consumed(_ byteCount: Int) { state.withLock { $0.consumedBytes += byteCount } }
        func requestProgress() { state.withLock { $0.progressCount += 1 } }
        func cancel() { state.withLock { $0.isCancelled = true } }
    }

    private struct State {
        var revision: Int64 = 1
        var entries: [[UInt8]: EtcdKeyValue] = [:]
        var leases: [Int64: Int64] = [:]
        var watches: [Watch] = []
        var hasLeader = true
        var isRemoved = false
        var readCount = 0
        var rules = AccessRules()
        /// Answers to transactions that a test holds back.
        var held: [@Sendable () -> Void]?
    }
    private let state = Locked(State())
    let closure = Locked<RPCStatus?>(nil)
    var unavailability: RPCStatus? { closure.withLock { $0 } }
    /// Whether watches begin and get events by themselves. Otherwise a test does that.
    let beginsWatches: Bool

    init(beginsWatches: Bool = true) { self.beginsWatches = beginsWatches }

    var watches: [Watch] { state.withLock { $0.watches } }
    /// Lets go of the watches, which refer to this store.
    func forgetWatches() { state.withLock { $0.watches = [] } }
    func loseLeader() { state.withLock { $0.hasLeader = false } }
    /// How many ranges were read.
    var readCount: Int { state.withLock { $0.readCount } }
    /// Makes transactions, but answers them only in ``answerTransactions(_:)``.
    func holdTransactions() { state.withLock { $0.held = [] } }
    /// Answers the transactions that are held back, and all later ones at once; or only so many of them.
    func answerTransactions(_ count: Int? = nil) {
        let held = state.withLock { state in
            let held = state.held ?? []
            state.held = count.map { Array(held.dropFirst($0)) }
            return held.prefix(count ?? held.count)
        }
        for answer in held { answer() }
    }
    func removeNode() { state.withLock { $0.isRemoved = true } }

    var header: EtcdHeader { EtcdHeader(clusterID: 7, memberID: 1, revision: state.withLock { $0.revision }, term: 3) }
    var hasLeader: Bool { state.withLock { $0.hasLeader } }
    var isRemoved: Bool { state.withLock { $0.isRemoved } }

    // MARK: Keys

    func range(_ request: EtcdRangeRequest, for caller: EtcdCaller, answer: @escaping Answer<EtcdRangeResponse>) {
        state.withLock { $0.readCount += 1 }
        answer(.success(state.withLock { Self.range(request, $0) }))
    }

    /// Finds the keys of a range in their order, or the oldest or newest of them. Knows no other options.
    private static func range(_ request: EtcdRangeRequest, _ state: State) -> EtcdRangeResponse {
        let latest = request.maximumCreateRevision == 0 ? .max : request.maximumCreateRevision
        var entries = state.entries.values.filter { request.keys.contains($0.key) && $0.createRevision <= latest }
            .sorted { $0.key.lexicographicallyPrecedes($1.key) }
        let count = Int64(entries.count)
        if request.target == .createRevision {
            entries.sort { $0.createRevision < $1.createRevision }
            if request.order == .descending { entries.reverse() }
            if request.limit > 0 { entries = Array(entries.prefix(Int(request.limit))) }
        }
        return EtcdRangeResponse(revision: state.revision, entries: entries, count: count)
    }

    func put(_ request: EtcdPutRequest, for caller: EtcdCaller, answer: @escaping Answer<EtcdPutResponse>) {
        transact(EtcdTransaction(success: [.put(request)]), for: caller) { result in
            answer(
                result.flatMap { if case .put(let put)? = $0.results.first { .success(put) } else { .failure(.odd) } })
        }
    }

    func deleteRange(_ request: EtcdDeleteRequest, for caller: EtcdCaller, answer: @escaping Answer<EtcdDeleteResponse>)
    {
        transact(EtcdTransaction(success: [.delete(request)]), for: caller) { result in
            answer(
                result.flatMap {
                    if case .delete(let gone)? = $0.results.first { .success(gone) } else { .failure(.odd) }
                })
        }
    }

    func transact(
        _ request: EtcdTransaction, for caller: EtcdCaller, answer: @escaping Answer<EtcdTransactionResponse>
    ) {
        let (result, events, watches) = state.withLock { state in
            let old = state
            state.revision += 1
            var events: [EtcdEvent] = []
            var result = Self.transact(request, &state, &events)
            if case .success(var response) = result, events.isEmpty {
                state.revision -= 1
                response.revision = state.revision
                result = .success(response)
            }
            if case .failure = result { state = old }
            return (result, events, state.watches)
        }
        if beginsWatches, !events.isEmpty, case .success(let response) = result {
            for watch in watches where !watch.isCancelled {
                let seen = events.filter { watch.request.keys.contains($0.entry.key) }
                guard !seen.isEmpty else { continue }
                watch.observer.watchChanged(
                    EtcdEventBatch(events: seen, completeRevision: response.revision, byteCount: 1))
            }
        }
        let isHeld = state.withLock { state in
            state.held?.append { answer(result) }
            return state.held != nil
        }
        if !isHeld { answer(result) }
    }

    private static func transact(
        _ request: EtcdTransaction, _ state: inout State, _ events: inout [EtcdEvent]
    ) -> Result<EtcdTransactionResponse, RPCStatus> {
        // Compares only whether keys exist, and the revision at which one was created.
        let succeeded = request.comparisons.allSatisfy { comparison in
            if case (.single(let key), .createRevision(let revision)) = (comparison.keys, comparison.property) {
                return ((state.entries[key]?.createRevision ?? 0) == revision) == (comparison.relation == .equal)
            }
            return state.entries.keys.contains { comparison.keys.contains($0) } == (comparison.relation != .equal)
        }
        var results: [EtcdOperationResponse] = []
        for operation in succeeded ? request.success : request.failure {
            switch operation {
            case .range(let request): results.append(.range(range(request, state)))
            case .put(let put):
                guard put.lease == 0 || state.leases[put.lease] != nil else { return .failure(EtcdError.leaseNotFound) }
                let previous = state.entries[put.key]
                let entry = EtcdKeyValue(
                    key: put.key, value: put.value, createRevision: previous?.createRevision ?? state.revision,
                    modRevision: state.revision, version: (previous?.version ?? 0) + 1, lease: put.lease)
                state.entries[put.key] = entry
                events.append(EtcdEvent(entry, previous: previous))
                results.append(
                    .put(EtcdPutResponse(revision: state.revision, previous: put.wantsPrevious ? previous : nil)))
            case .delete(let request):
                let gone = range(EtcdRangeRequest(request.keys), state).entries
                for entry in gone {
                    state.entries[entry.key] = nil
                    events.append(
                        EtcdEvent(isDeletion: true, EtcdKeyValue(key: entry.key, modRevision: state.revision)))
                }
                results.append(
                    .delete(
                        EtcdDeleteResponse(
                            revision: state.revision, count: Int64(gone.count),
                            previous: request.wantsPrevious ? gone : [])))
            case .transaction(let inner):
                switch transact(inner, &state, &events) {
                case .success(let response): results.append(.transaction(response))
                case .failure(let error): return .failure(error)
                }
            }
        }
        return .success(EtcdTransactionResponse(revision: state.revision, succeeded: succeeded, results: results))
    }

    func compact(_ request: EtcdCompaction, for caller: EtcdCaller, answer: @escaping Answer<Int64>) {
        answer(request.revision > header.revision ? .failure(EtcdError.futureRevision) : .success(header.revision))
    }

    func watch(
        _ request: EtcdWatchRequest, for caller: EtcdCaller, _ observer: any EtcdWatchObserver
    ) -> any EtcdWatch {
        let watch = Watch(request, observer, self)
        state.withLock { $0.watches.append(watch) }
        return watch
    }

    // MARK: Leases

    func grantLease(_ request: EtcdLeaseGrant, for caller: EtcdCaller, answer: @escaping Answer<EtcdLease>) {
        let id = state.withLock { state in
            let id = request.id == 0 ? Int64(state.leases.count + 1) : request.id
            state.leases[id] = request.seconds
            return id
        }
        answer(.success(EtcdLease(id: id, seconds: request.seconds)))
    }

    func revokeLease(_ id: Int64, for caller: EtcdCaller, answer: @escaping Answer<Int64>) {
        let wasThere = state.withLock { $0.leases.removeValue(forKey: id) != nil }
        answer(wasThere ? .success(header.revision) : .failure(EtcdError.leaseNotFound))
    }

    func keepLeaseAlive(_ id: Int64, for caller: EtcdCaller, answer: @escaping Answer<Int64?>) {
        answer(.success(state.withLock { $0.leases[id] }))
    }

    func leaseTimeToLive(
        _ id: Int64, withKeys: Bool, for caller: EtcdCaller, answer: @escaping Answer<EtcdLeaseTimes?>
    ) {
        let seconds = state.withLock { $0.leases[id] }
        answer(.success(seconds.map { EtcdLeaseTimes(remainingSeconds: $0, grantedSeconds: $0) }))
    }

    func leases(for caller: EtcdCaller, answer: @escaping Answer<[Int64]>) {
        answer(.success(state.withLock { $0.leases.keys.sorted() }))
    }

    // MARK: The cluster

    let members = [EtcdMember(id: 1, name: "one", peerURLs: ["https://a:1"], clientURLs: ["https://a:1"])]

    func changeMembers(
        _ change: EtcdMemberChange, for caller: EtcdCaller, answer: @escaping Answer<EtcdMemberChangeResponse>
    ) { answer(.success(EtcdMemberChangeResponse(members: members))) }

    func status(for caller: EtcdCaller, answer: @escaping Answer<EtcdStatus>) { answer(.success(EtcdStatus())) }
    func alarm(_ request: EtcdAlarmRequest, for caller: EtcdCaller, answer: @escaping Answer<[EtcdAlarm]>) {
        answer(.success([EtcdAlarm(member: 1, .noSpace)]))
    }
    func hash(atRevision revision: Int64, for caller: EtcdCaller, answer: @escaping Answer<EtcdHash>) {
        answer(.success(EtcdHash(hash: 9, revision: header.revision, compactRevision: 0)))
    }
    func defragment(for caller: EtcdCaller, answer: @escaping Answer<Void>) { answer(.success(())) }
    var hasLostLeader: Bool { !hasLeader }
    func probe(isSerializable: Bool, for caller: EtcdCaller, answer: @escaping Answer<Void>) {
        range(EtcdRangeRequest(.single([0])), for: caller) { answer($0.map { _ in }) }
    }
    func backup(for caller: EtcdCaller) -> any EtcdBackup { Backup() }
    func accessRules(for caller: EtcdCaller, answer: @escaping Answer<AccessRules>) {
        answer(.success(state.withLock { $0.rules }))
    }
    func changeAccess(_ change: AccessChange, for caller: EtcdCaller, answer: @escaping Answer<Void>) {
        let result = state.withLock { state in Result { state.rules = try state.rules.applying(change) } }
        answer(result.mapError { RPCStatus(.invalidArgument, "\($0)") })
    }
    func noteRefusal(of principal: Principal, _ reason: String) {}

    /// Three pieces of 300 bytes.
    private final class Backup: EtcdBackup {
        private let leftCount = Locked<UInt8>(4)

        func next(answer: @escaping EtcdAnswer<(bytes: [UInt8], remainingCount: UInt64)?>) {
            let left = leftCount.withLock { count in
                count = max(count, 1) - 1
                return count
            }
            answer(.success(left == 0 ? nil : (Array(repeating: left, count: 300), 300 * UInt64(left - 1))))
        }
    }

    func moveLeader(to member: UInt64, for caller: EtcdCaller, answer: @escaping Answer<Void>) {
        answer(.failure(EtcdError.notLeader))
    }
}

extension RPCStatus {
    fileprivate static let odd = RPCStatus(.internal, "an answer to another operation")
}
