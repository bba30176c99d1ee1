internal import NIOCore
internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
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
    /// Runs work after the current work of the calling thread.
    let eventLoop: any EventLoop
    let callLeader: LeaderCall
    /// The size of the requests that wait for a leader.
    let waitingBytes = Atomic(0)
    /// The last message of a watch, decoded. Many watches in a row get the same one, and share its events.
    let lastWatchMessage = Locked<EtcdStoreWatch.Decoded?>(nil)
    private let clusterID: UInt64
    /// The caller of the last write. Writes come in runs, and building its name anew is 6 % of the cost of a put.
    private let lastWriter = Locked<(principal: Principal, caller: ForwardedCaller)?>(nil)

    /// The timeout of a caller that gives none.
    static let longestCall = Duration.seconds(60)

    init(
        node: RaftNode<KeyValueMachine>, _ front: KeyValueFrontend, cluster: String, maximumValueBytes: Int,
        on eventLoop: any EventLoop, callLeader: @escaping LeaderCall
    ) {
        self.node = node
        self.front = front
        table = front.table
        self.maximumValueBytes = maximumValueBytes
        self.eventLoop = eventLoop
        self.callLeader = callLeader
        clusterID = EtcdHeader.clusterID(of: cluster)
    }

    var header: EtcdHeader {
        node.withStatus {
            EtcdHeader(
                clusterID: clusterID, memberID: $0.id.rawValue, revision: Int64(clamping: $0.lastApplied.rawValue),
                term: $0.currentTerm.rawValue)
        }
    }

    var hasLeader: Bool { node.withStatus { $0.leader != nil } }
    var isRemoved: Bool { node.withStatus { $0.isRemoved } }

    // MARK: Reads

    func range(_ request: EtcdRangeRequest, for caller: EtcdCaller, answer: @escaping Answer<EtcdRangeResponse>) {
        let query = KeyQuery(request)
        read(request.consistency, caller, at: query.revision, answer) { state, room in
            EtcdRangeResponse(try state.readWhole(query, within: room), of: request)
        }
    }

    func encodedRange(_ request: EtcdRangeRequest, for caller: EtcdCaller, answer: @escaping Answer<[UInt8]>) {
        let revision = request.revision > 0 ? UInt64(request.revision) : nil
        read(request.consistency, caller, at: revision, answer) { [self] state, room in
            try state.encodedRange(request, header, within: room)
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
            front.newest.note(machine.lastApplied?.index.rawValue ?? 0)
            answer(result.mapError { RPCStatus(etcdRead: $0) })
        }
    }

    /// Reads keys or leases, of which there may be many.
    ///
    /// - Parameter revision: the past revision that `body` reads, if any.
    func read<Value>(
        _ consistency: ReadConsistency, _ caller: EtcdCaller, at revision: UInt64? = nil,
        _ answer: @escaping Answer<Value>, _ body: @escaping @Sendable (StateReader, AnswerRoom) throws -> Value
    ) {
        let read = Read(
            caller: caller, revision: revision, localStore: consistency == .local ? self : nil, completion: answer,
            body: body)
        onMachine(consistency, caller, answer) { [front] machine in front.reads.run(read, on: machine) }
    }

    private struct Read<Value>: ClientRead {
        static var maximumBytes: Int { StateReader.maximumEtcdBytes }

        let caller: EtcdCaller
        let revision: UInt64?
        /// Set if the read has not asked the leader.
        let localStore: EtcdStore?
        let completion: Answer<Value>
        let body: @Sendable (StateReader, AnswerRoom) throws -> Value

        var principal: Principal { caller.principal }
        var memory: (share: MemoryShare, call: UInt32)? { caller.answerMemory.map { ($0, caller.call) } }
        var timeout: Duration? { caller.timeout }

        func read(_ state: StateReader, within room: AnswerRoom) throws -> Value { try body(state, room) }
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
        _ consistency: ReadConsistency, _ caller: EtcdCaller, after wait: LeaderWait? = nil,
        _ answer: @escaping Answer<Value>, _ body: @escaping @Sendable (borrowing KeyValueMachine) -> Void
    ) {
        let timeout = caller.timeout ?? Self.longestCall
        node.look(consistency, timeout: wait?.rest(of: timeout) ?? timeout, body) { [self] error in
            fail(RPCStatus(etcd: error), isLeaderless: error.code == .notLeader, after: wait, caller, answer) {
                [self] wait in
                onMachine(consistency, caller, after: wait, answer, body)
            }
        }
    }

    // MARK: Writes

    func put(_ request: EtcdPutRequest, for caller: EtcdCaller, answer: @escaping Answer<EtcdPutResponse>) {
        let isPlain = !request.wantsPrevious && request.lease == 0 && !request.keepsValue && !request.keepsLease
        if isPlain, KeyValueLimits.refusal(key: request.key) == nil {
            guard request.value.count <= maximumValueBytes else { return answer(.failure(EtcdError.requestTooLarge)) }
            return propose(.put(key: request.key, value: request.value), ClientMethods.put, caller, answer) { output in
                guard case .done(let revision, _) = output else { return nil }
                return EtcdPutResponse(revision: Int64(clamping: revision))
            }
        }
        transact(EtcdTransaction(success: [.put(request)]), for: caller) { result in
            answer(
                result.flatMap { response in
                    guard case .put(let response)? = response.results.first else { return .failure(.unexpected) }
                    return .success(response)
                })
        }
    }

    func deleteRange(
        _ request: EtcdDeleteRequest, for caller: EtcdCaller, answer: @escaping Answer<EtcdDeleteResponse>
    ) {
        if case .single(let key) = request.keys, !request.wantsPrevious, KeyValueLimits.refusal(key: key) == nil {
            let earliest = front.newest.revision(of: node)
            return propose(.delete(key: key), ClientMethods.delete, caller, answer) { output in
                switch output {
                case .done(let revision, _): EtcdDeleteResponse(revision: Int64(clamping: revision), count: 1)
                case .unchanged: EtcdDeleteResponse(revision: Int64(clamping: earliest), count: 0)
                default: nil
                }
            }
        }
        transact(EtcdTransaction(success: [.delete(request)]), for: caller) { result in
            answer(
                result.flatMap { response in
                    guard case .delete(let response)? = response.results.first else { return .failure(.unexpected) }
                    return .success(response)
                })
        }
    }

    func transact(
        _ request: EtcdTransaction, for caller: EtcdCaller, answer: @escaping Answer<EtcdTransactionResponse>
    ) {
        let transaction = NestedTransaction(request)
        guard !transaction.isReadOnly else {
            let consistency: ReadConsistency = request.isSerializable ? .local : .linearizable
            return read(consistency, caller, at: transaction.earliestRevision, answer) { state, room in
                EtcdTransactionResponse(try state.readWhole(transaction, within: room), of: request)
            }
        }
        guard request.largestValueBytes <= maximumValueBytes else { return answer(.failure(EtcdError.requestTooLarge)) }
        let form = TransactionForm(KeyValueTransaction(transaction), after: front.newest.revision(of: node), on: node)
        if let reason = KeyValueLimits.refusal(form.command) {
            return answer(.failure(RPCStatus(etcdRefusal: reason)))
        }
        propose(.transaction(form.command), ClientMethods.txn, caller, answer) { output in
            guard case .transaction(let result) = output else { return nil }
            return form.answer(result).nested.map { EtcdTransactionResponse($0, of: request) }
        }
    }

    func compact(_ request: EtcdCompaction, for caller: EtcdCaller, answer: @escaping Answer<Int64>) {
        // Reads at the given revision stay possible, so its own changes are kept.
        let through = max(0, request.revision) - 1
        let check: Answer<Int64> = { [self] result in
            guard case .success(let revision) = result else { return answer(result) }
            let command = KeyValueCommand.compact(through: UInt64(through))
            propose(command, ClientMethods.compact, caller, answer) { output in
                guard case .compacted = output else { return nil }
                return revision
            }
        }
        look(.linearizable, caller, check) { machine in
            let revision = machine.revision
            guard request.revision <= revision else { throw EtcdError.futureRevision }
            guard through > Int64(clamping: machine.compacted) else { throw EtcdError.compacted }
            return revision
        }
    }

    func forwardedCaller(_ principal: Principal, _ method: Method) -> ForwardedCaller {
        lastWriter.withLock { last in
            if let last, last.principal == principal, last.caller.method == method.name { return last.caller }
            let caller = ForwardedCaller(identity: principal.uri, method: method.name)
            last = (principal, caller)
            return caller
        }
    }

    /// - Parameters:
    ///   - method: the method of our own clients that has the same effect. The leader checks that the caller may call
    ///     it.
    ///   - read: returns nil for an output that the command cannot have.
    func propose<Value>(
        _ command: KeyValueCommand, _ method: Method, _ caller: EtcdCaller, after wait: LeaderWait? = nil,
        _ answer: @escaping Answer<Value>, _ read: @escaping @Sendable (KeyValueOutput) -> Value?
    ) {
        let whole = caller.timeout ?? Self.longestCall
        let (timeout, byteCount) = (wait?.rest(of: whole) ?? whole, command.valueBytes)
        guard byteCount > LargeWrites.smallBytes else {
            return propose(command, method, caller, after: wait, within: timeout, done: nil, answer, read)
        }
        front.largeWrites.add(byteCount: byteCount, of: caller.principal, caller.answerMemory) { [self] waited, done in
            propose(command, method, caller, after: wait, within: timeout - waited, done: done, answer, read)
        }
    }

    private func propose<Value>(
        _ command: KeyValueCommand, _ method: Method, _ caller: EtcdCaller, after wait: LeaderWait?,
        within timeout: Duration, done: (@Sendable () -> Void)?, _ answer: @escaping Answer<Value>,
        _ read: @escaping @Sendable (KeyValueOutput) -> Value?
    ) {
        let forwarded = forwardedCaller(caller.principal, method)
        node.propose(command, forwarding: .toLeader(for: forwarded), within: timeout) { [self] result in
            done?()
            switch result {
            case .failure(let error):
                fail(
                    RPCStatus(etcd: error), isLeaderless: error.code == .notLeader, after: wait, caller,
                    byteCount: command.byteCount, answer
                ) { [self] wait in
                    propose(command, method, caller, after: wait, answer, read)
                }
            case .success(.refused(let reason)): answer(.failure(RPCStatus(etcdRefusal: reason)))
            case .success(let output):
                // The leader answers before this node has applied a forwarded command.
                if let revision = output.changeRevision { front.newest.note(revision) }
                answer(read(output).map { .success($0) } ?? .failure(.unexpected))
            }
        }
    }
}

extension KeyValueCommand {
    /// The size of the values that it may set.
    fileprivate var valueBytes: Int {
        switch self {
        case .put(_, let value), .compareAndSwap(_, _, let value): value.count
        case .transaction(let transaction): transaction.asNested.valueBytes
        default: 0
        }
    }

    fileprivate var byteCount: Int {
        var bytes: [UInt8] = []
        encode(into: &bytes)
        return bytes.count
    }
}

extension NestedTransaction {
    fileprivate var valueBytes: Int {
        [then, otherwise].joined().reduce(0) { sum, step in
            switch step.kind {
            case .put(let put): sum + put.key.count + (put.value?.count ?? 0)
            case .transaction(let inner): sum + inner.valueBytes
            case .delete, .read, .grant: sum
            }
        }
    }
}

extension KeyValueOutput {
    /// The revision of the changes; nil if there are none.
    fileprivate var changeRevision: UInt64? {
        switch self {
        case .done(let revision, _): revision
        case .transaction(let result): result.nested?.revision ?? result.revision
        default: nil
        }
    }
}
