internal import NIOCore
internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftStorage
internal import RaftTransport
internal import Synchronization

/// Calls a method of the leader on behalf of a client, if members may forward calls of it.
typealias LeaderCall =
    @Sendable (
        _ method: Method, _ request: [UInt8], _ caller: EtcdCaller, _ leader: LeaderHint,
        _ completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) -> Void

/// Serves etcd's client interface from the key-value state of this node.
///
/// Writes are forwarded to the leader if necessary. Leases that are kept alive, and watches, use the methods for our
/// own clients, which know how to do both.
final class EtcdStore: EtcdBackend {
    let node: RaftNode<KeyValueMachine>
    let front: KeyValueFrontend
    /// The methods for our own clients.
    let table: ServiceTable
    let maximumValueBytes: Int
    /// The size of the largest answer to a read.
    private let maximumAnswerBytes: Int
    /// Nil if there are no backups.
    let snapshots: SnapshotReads?
    let revocations: @Sendable () -> BackupRevocations
    /// The lowest quota that this node knows. The state lacks a default one while it is small.
    let quota: @Sendable () -> Int?
    /// Runs work after the current work of the calling thread.
    let eventLoop: any EventLoop
    let callLeader: LeaderCall
    /// The size of the requests that wait for a leader.
    let waitingBytes = Atomic(0)
    /// The last message of a watch, decoded. Many watches in a row get the same one, and share its events.
    let lastWatchMessage = Locked<EtcdStoreWatch.Decoded?>(nil)
    private let namedID: UInt64
    /// Zero until the node belongs to a generation.
    private let knownID = Atomic<UInt64>(0)
    /// The caller of the last write. Writes come in runs, and building its name anew is 6 % of the cost of a put.
    let lastWriter = Locked<(principal: Principal, caller: ForwardedCaller)?>(nil)

    /// The timeout of a caller that gives none.
    static let longestCall = Duration.seconds(60)

    init(
        node: RaftNode<KeyValueMachine>, _ front: KeyValueFrontend, cluster: String, maximumValueBytes: Int,
        maximumAnswerBytes: Int = AnswerSize.usualBytes, snapshots: SnapshotReads? = nil,
        revocations: @escaping @Sendable () -> BackupRevocations = { BackupRevocations() },
        quota: @escaping @Sendable () -> Int? = { nil }, on eventLoop: any EventLoop, callLeader: @escaping LeaderCall
    ) {
        self.node = node
        self.front = front
        table = front.table
        self.maximumValueBytes = maximumValueBytes
        // No message of gRPC has more than 2 GiB.
        self.maximumAnswerBytes = min(max(maximumAnswerBytes, AnswerSize.usualBytes), 1900 << 20)
        self.snapshots = snapshots
        self.revocations = revocations
        self.quota = quota
        self.eventLoop = eventLoop
        self.callLeader = callLeader
        namedID = EtcdHeader.clusterID(of: cluster)
    }

    /// The revision of the last change that this node has applied.
    var revision: Int64 { Int64(clamping: front.published.changeRevision) }

    /// Each generation has its own, because its term may be lower than one that a client remembers.
    private var clusterID: UInt64 {
        let known = knownID.load(ordering: .relaxed)
        guard known == 0 else { return known }
        guard let configuration = node.withStatus({ $0.configuration }) else { return namedID }
        let generation = node.generation
        // A repeated restore of several members begins at the same index.
        let repetition = generation.id == node.clusterGenerationID ? 0 : generation.id
        let start = configuration.generationStart?.index.rawValue
        let id = start.map { EtcdHeader.clusterID(namedID, start: $0 ^ repetition) } ?? namedID
        if !generation.isPending { knownID.store(id, ordering: .relaxed) }
        return id
    }

    var header: EtcdHeader {
        let (revision, clusterID) = (revision, clusterID)
        return node.withStatus {
            EtcdHeader(
                clusterID: clusterID, memberID: $0.id.rawValue, revision: revision,
                term: $0.currentTerm.rawValue)
        }
    }

    var hasLeader: Bool { node.withStatus { $0.leader != nil } }
    var hasLostLeader: Bool { front.hasLostLeader }
    var isRemoved: Bool { node.withStatus { $0.isRemoved } }
    var unavailability: RPCStatus? { node.gate.refusal.map { RPCStatus(etcd: $0) } }
    var defersToOthers: Bool {
        node.gate.refusal != nil && node.withStatus { $0.leader != nil && $0.role != .leader }
    }

    // MARK: Reads

    func range(_ request: EtcdRangeRequest, for caller: EtcdCaller, answer: @escaping Answer<EtcdRangeResponse>) {
        let query = KeyQuery(request)
        read(request.consistency, caller, at: query.revision, answer) { state, size in
            try state.rights(of: caller.principal)?.checkRead(query.range)
            return EtcdRangeResponse(try state.readWhole(query, within: size), of: request, at: state.changeRevision)
        }
    }

    func encodedRange(_ request: EtcdRangeRequest, for caller: EtcdCaller, answer: @escaping Answer<[UInt8]>) {
        let revision = request.revision > 0 ? UInt64(request.revision) : nil
        read(request.consistency, caller, at: revision, answer) { [self] state, size in
            try state.rights(of: caller.principal)?.checkRead(KeyRange(request.keys))
            return try state.encodedRange(request, header, within: size)
        }
    }

    func probe(isSerializable: Bool, for caller: EtcdCaller, answer: @escaping Answer<Void>) {
        // The serializable probe asks whether the process lives. A restart would only delay a node that catches up.
        if let unavailability { return answer(isSerializable ? .success(()) : .failure(unavailability)) }
        look(isSerializable ? .local : .linearizable, caller, answer) { machine in
            do { _ = try machine.reader() } catch {
                // The state is closed while a snapshot waits for room. A new process could not even start then.
                guard isSerializable, (error as? RaftError)?.code == .stopped else { throw error }
            }
        }
    }

    /// Reads what the state machine knows besides its keys and leases, and answers with the result or with the error that
    /// etcd has for the thrown one.
    func look<Value>(
        _ consistency: ReadConsistency, _ caller: EtcdCaller, _ answer: @escaping Answer<Value>,
        _ body: @escaping @Sendable (KeyValueMachine) throws -> Value
    ) {
        onMachine(consistency, caller, answer) { [self] machine in
            let result = Result { try body(copy machine) }
            if let denied = result.failure as? AccessDenied { noteRefusal(of: caller.principal, denied.reason) }
            answer(result.mapError { RPCStatus(etcdRead: $0) })
        }
    }

    /// Reads keys or leases, of which there may be many. `body` must check the caller's permissions.
    ///
    /// - Parameter revision: the past revision that `body` reads, if any.
    func read<Value>(
        _ consistency: ReadConsistency, _ caller: EtcdCaller, at revision: UInt64? = nil,
        _ answer: @escaping Answer<Value>, _ body: @escaping @Sendable (StateReader, AnswerSize) throws -> Value
    ) {
        let read = Read(
            caller: caller, revision: revision, limit: maximumAnswerBytes,
            localStore: consistency == .local ? self : nil, completion: answer,
            body: body)
        onMachine(consistency, caller, showsKeys: true, answer) { [front] in front.reads.run(read, on: $0) }
    }

    private struct Read<Value>: ClientRead {
        static var maximumBytes: Int { AnswerSize.usualBytes }

        let caller: EtcdCaller
        let revision: UInt64?
        let limit: Int
        /// Set if the read has not asked the leader.
        let localStore: EtcdStore?
        let completion: Answer<Value>
        let body: @Sendable (StateReader, AnswerSize) throws -> Value

        var principal: Principal { caller.principal }
        var memory: (share: MemoryShare, call: UInt32)? { caller.answerMemory.map { ($0, caller.call) } }
        var timeout: Duration? { caller.timeout }

        func read(_ state: StateReader, within room: AnswerRoom) throws -> Value {
            try body(state, AnswerSize(room: room, limit: limit))
        }
        func answer(_ value: Value) { completion(.success(value)) }

        func fail(_ error: any Error) {
            switch (error, localStore) {
            // The client may know the revision from a member that is ahead of this one.
            case (is FutureRevision, let store?): store.read(.linearizable, caller, at: revision, completion, body)
            default: completion(.failure(RPCStatus(etcdRead: error)))
            }
        }
    }

    /// Runs `body` on the thread that applies commands, or answers with the reason why that is not possible.
    private func onMachine<Value>(
        _ consistency: ReadConsistency, _ caller: EtcdCaller, showsKeys: Bool = false, after wait: LeaderWait? = nil,
        _ answer: @escaping Answer<Value>, _ body: @escaping @Sendable (borrowing KeyValueMachine) -> Void
    ) {
        let timeout = caller.timeout ?? Self.longestCall
        node.readState(consistency, timeout: wait?.rest(of: timeout) ?? timeout, forClient: showsKeys, body) {
            [self] error in
            fail(RPCStatus(etcd: error), isLeaderless: error.code == .notLeader, after: wait, caller, answer) {
                [self] wait in
                onMachine(consistency, caller, showsKeys: showsKeys, after: wait, answer, body)
            }
        }
    }

    func accessRules(for caller: EtcdCaller, answer: @escaping Answer<AccessRules>) {
        look(.linearizable, caller, answer) { $0.published.policy.rules }
    }

    func changeAccess(_ change: AccessChange, for caller: EtcdCaller, answer: @escaping Answer<Void>) {
        changeAccess(change, caller, after: nil, answer)
    }

    private func changeAccess(
        _ change: AccessChange, _ caller: EtcdCaller, after wait: LeaderWait?, _ answer: @escaping Answer<Void>
    ) {
        let timeout = caller.timeout ?? Self.longestCall
        let options = ProposalOptions(
            timeout: wait?.rest(of: timeout) ?? timeout,
            forwarding: .toLeader(for: forwardedCaller(caller.principal, ClientMethods.changeAccess)))
        node.changeAccess(change, by: caller.principal, options: options, front.audit) { [self] result in
            switch result {
            case .success(let revision): whenApplied(revision, caller, answer)
            case .failure(let error):
                let status = (error.cause as? RefusalReason).map(RPCStatus.init(etcd:)) ?? RPCStatus(etcd: error)
                fail(status, isLeaderless: error.code == .notLeader, after: wait, caller, answer) { [self] wait in
                    changeAccess(change, caller, after: wait, answer)
                }
            }
        }
    }

    func noteRefusal(of principal: Principal, _ reason: String) { front.audit?.recordRefusal(of: principal, reason) }

    /// Each part is a read of its own: it waits for memory, takes turns with other long reads, and obeys the permissions of
    /// its time.
    func rangePart(from cursor: EtcdRangeCursor, for caller: EtcdCaller, answer: @escaping Answer<EtcdRangePart>) {
        let query = KeyQuery(cursor.request)
        read(cursor.request.consistency, caller, at: query.revision, answer) { [self] state, size in
            try state.rights(of: caller.principal)?.checkRead(query.range)
            return try state.rangePart(query, cursor, header, within: size.room)
        }
    }
}

extension StateReader {
    /// Only a part with a single key may be larger.
    private static let maximumPartBytes = 1 << 20

    fileprivate func rangePart(
        _ query: KeyQuery, _ cursor: EtcdRangeCursor, _ header: EtcdHeader, within room: AnswerRoom
    ) throws -> EtcdRangePart {
        let limit = query.limit.map { Int64($0) } ?? .max
        var (writer, count, byteCount) = (RangeWriter(), Int64(0), 0)
        var next: [UInt8]?
        _ = try forEach(in: query.range, at: query.revision, countsRest: false) { key, stored in
            let value = query.includesValues ? stored.value : UnsafeRawBufferPointer(start: nil, count: 0)
            byteCount += key.count + value.count + AnswerSize.entryBytes
            guard count < limit, count == 0 || byteCount <= Self.maximumPartBytes else {
                next = Array(key)
                return false
            }
            try room.check(byteCount)
            count += 1
            writer.append(
                key: key, value: value, createRevision: Int64(clamping: stored.created),
                modRevision: Int64(clamping: stored.revision), version: Int64(clamping: stored.version),
                lease: Int64(bitPattern: stored.lease))
            return true
        }
        let firstRevision = cursor.firstRevision ?? Int64(clamping: changeRevision)
        var restCount = 0
        if let next, count < limit {
            var rest = cursor
            rest.firstRevision = firstRevision
            rest.advance(to: next, by: count, at: Int64(clamping: query.revision ?? current))
            return EtcdRangePart(writer.bytes, rest: rest)
        } else if let next {
            let rest = KeyRange(from: next, upTo: query.range.upTo)
            restCount = try forEach(in: rest, at: query.revision, countsRest: true) { _, _ in false }
        }
        writer.append(header, at: firstRevision)
        return EtcdRangePart(
            writer.finish(
                hasMore: restCount > 0 && !cursor.request.wantsCountOnly,
                count: cursor.sentCount + count + Int64(restCount)))
    }
}
