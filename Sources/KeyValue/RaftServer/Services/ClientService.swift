internal import Raft
internal import RaftClient
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

/// Implements the methods of Protos/client.proto. Each maps one call to one method of the node, without creating a
/// task.
///
/// A class, because the closures of each call would copy every field of a struct.
final class ClientService: Sendable {
    let node: RaftNode<KeyValueMachine>
    let published: PublishedState
    let audit: AuditLog?
    let maximumValueBytes: Int
    /// The maximum number of comparisons in a transaction, and of operations in each of its lists.
    let maximumTransactionCount: Int
    let watches: WatchHub
    let leases: LeaseExpirer
    /// Forwards a call to the leader; nil if this node cannot forward calls.
    let forwardToLeader: ForwardToLeader?
    let largeWork: LargeWork
    let reads: ClientReads
    let largeWrites: LargeWrites
    let newest: NewestRevision
    let screen: WriteScreen
    let leaseIDs: LeaseIDSource

    init(
        node: RaftNode<KeyValueMachine>, published: PublishedState, audit: AuditLog?, maximumValueBytes: Int,
        maximumTransactionCount: Int, watches: WatchHub, leases: LeaseExpirer, forwardToLeader: ForwardToLeader?,
        largeWork: LargeWork, reads: ClientReads, largeWrites: LargeWrites,
        newest: NewestRevision, screen: WriteScreen, leaseIDs: LeaseIDSource
    ) {
        self.node = node
        self.published = published
        self.audit = audit
        self.maximumValueBytes = maximumValueBytes
        self.maximumTransactionCount = maximumTransactionCount
        self.watches = watches
        self.leases = leases
        self.forwardToLeader = forwardToLeader
        self.largeWork = largeWork
        self.reads = reads
        self.largeWrites = largeWrites
        self.newest = newest
        self.screen = screen
        self.leaseIDs = leaseIDs
    }

    var table: ServiceTable {
        var table = ServiceTable()
        for method in WriteBatchRequest.methods { table.register(method) { self.writeKey($0) } }
        table.register(ClientMethods.writeBatch) { self.answering($0, self.writeBatch) }
        table.register(ClientMethods.get) { self.answering($0, self.get) }
        table.register(ClientMethods.range) { self.answering($0, self.range) }
        table.register(ClientMethods.query) { self.answering($0, self.query) }
        table.register(ClientMethods.txn) { call in
            guard self.largeWork.isLarge(call.request.count) else { return self.answering(call, self.transact) }
            self.largeWork.run { self.answering(call, self.transact) }
        }
        table.register(ClientMethods.compact) { self.answering($0, self.compact) }
        table.register(ClientMethods.raiseRevision) { self.answering($0, self.raiseRevision) }
        table.register(ClientMethods.awaitCopies) { self.answering($0, self.awaitCopies) }
        table.register(ClientMethods.reportWrites) { self.answering($0, self.reportWrites) }
        table.register(ClientMethods.accessStatus) { call in
            self.read(.linearizable, call) { AccessStatusResponse(isEnforced: $0.policy.rules.isEnforced).encoded() }
        }
        watches.offer(&table)
        offerLeases(&table)
        sessions.offer(&table)
        table.onRefusal = audit?.recordRefusal(of:_:)
        return table
    }

    // MARK: Writes

    /// Serves a call of one of `WriteBatchRequest.methods`, which has arrived alone or in a batch.
    func writeKey(_ call: ServerCall) {
        switch call.method.id {
        case ClientMethods.put.id: answering(call, put)
        case ClientMethods.delete.id: answering(call, delete)
        case ClientMethods.compareAndSwap.id: answering(call, compareAndSwap)
        default: call.fail(RPCStatus(.unimplemented, "\(call.method.name) writes no key"))
        }
    }

    private func put(_ call: ServerCall) throws(RPCStatus) {
        guard !putPlainly(call) else { return }
        let request = try PutRequest(decoding: call.request)
        try check(key: request.key, value: request.value)
        let context = WriteContext(call, request.session, request.forwards)
        guard KeyValueLimits.refusal(key: request.key) == nil else {
            return putLongKey(request.key, request.value, context)
        }
        propose(.put(key: request.key, value: request.value), context, encode: Self.encodePut)
    }

    @Sendable private static func encodePut(_ output: KeyValueOutput) -> [UInt8]? {
        guard case .done(let revision, let previous) = output else { return nil }
        return PutResult(revision: revision, previousRevision: previous).encoded()
    }

    /// Proposes a small, valid put that needs no permission, without decoding it into a command. Returns false for any other
    /// put.
    private func putPlainly(_ call: ServerCall) -> Bool {
        guard call.request.count <= LargeWrites.smallBytes, !published.isRestricted else { return false }
        let put = call.request.withUnsafeBytes {
            bytes -> (payload: [UInt8], session: SessionRequest?, forwards: Bool)? in
            guard let put = PutRequest.fields(ofPlain: bytes), fitsPlainPut(key: put.key, value: put.value)
            else { return nil }
            let command = StoreCommand.encodedPut(key: put.key, value: put.value)
            guard let session = put.session else { return (command, nil, put.forwards) }
            var payload: [UInt8] = []
            payload.reserveCapacity(SessionRequest.headerSize + command.count)
            session.encode(into: &payload)
            payload += command
            return (payload, session, put.forwards)
        }
        guard let put, screen.admits(CollectionOfOne(put.session), of: call.principal.name) else { return false }
        var options = ProposalOptions(call, forwards: put.forwards, session: put.session)
        options.trace = call.span?.context
        node.propose(payload: put.payload, options: options) { self.answer(plainPut: call, $0) }
        return true
    }

    func fitsPlainPut(key: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer) -> Bool {
        (1...KeyValueLimits.maximumKeyBytes).contains(key.count) && value.count <= maximumValueBytes
    }

    func answer(plainPut call: ServerCall, _ result: Result<KeyValueOutput, RaftError>) {
        if case .success(let output) = result, let bytes = Self.encodePut(output) { return call.respond(bytes) }
        answering(call) { call throws(RPCStatus) in
            let request = try PutRequest(decoding: call.request)
            settle(
                result, of: .put(key: request.key, value: request.value),
                WriteContext(call, request.session, request.forwards),
                isNamed: false, Self.encodePut)
        }
    }

    private func delete(_ call: ServerCall) throws(RPCStatus) {
        let request = try DeleteRequest(decoding: call.request)
        try check(key: request.key)
        let context = WriteContext(call, request.session, request.forwards)
        guard KeyValueLimits.refusal(key: request.key) == nil else { return deleteLongKey(request.key, context) }
        propose(.delete(key: request.key), context) { output in
            switch output {
            case .done(let revision, let previous):
                DeleteResult(revision: revision, previousRevision: previous).encoded()
            case .unchanged(let current): DeleteResult(revision: nil, previousRevision: current).encoded()
            case .refused, .transaction, .compacted, .granted, .revoked: nil
            }
        }
    }

    private func compareAndSwap(_ call: ServerCall) throws(RPCStatus) {
        let request = try CompareAndSwapRequest(decoding: call.request)
        try check(key: request.key, value: request.value)
        let expectation: KeyValueCommand.Expectation =
            switch request.expectation {
            case .value(let value): .value(value)
            case .revision(let revision): .revision(revision)
            case .absent: .absent
            }
        if case .value(let expected) = request.expectation {
            // Both values must fit into one command.
            let (count, limit) = (
                expected.count + request.value.count, ServerConfiguration.maximumPairBytes
            )
            guard count <= limit else {
                throw RPCStatus(
                    refusing:
                        "the expected and the new value have \(count) bytes together, the limit is \(limit); compare the revision instead"
                )
            }
        }
        let command = KeyValueCommand.compareAndSwap(
            key: request.key, expectation: expectation, value: request.value)
        let context = WriteContext(call, request.session, request.forwards)
        guard KeyValueLimits.refusal(key: request.key) == nil else {
            return swapLongKey(request.key, expectation, request.value, context)
        }
        propose(command, context) { output in
            switch output {
            case .done(let revision, let previous):
                SwapResult(revision: revision, previousRevision: previous).encoded()
            case .unchanged(let current): SwapResult(revision: nil, previousRevision: current).encoded()
            case .refused, .transaction, .compacted, .granted, .revoked: nil
            }
        }
    }

    /// A client's write request: the call, its session, and whether it may be forwarded to the leader.
    struct WriteContext: Sendable {
        let call: ServerCall
        let session: SessionRequest?
        let forwarding: Forwarding
        private(set) var timeout: Duration?

        init(_ call: ServerCall, _ session: SessionRequest?, _ forwards: Bool = false) {
            let options = ProposalOptions(call, forwards: forwards)
            self.call = call
            self.session = session
            (forwarding, timeout) = (options.forwarding, options.timeout)
        }

        func after(_ waited: Duration) -> WriteContext {
            var context = self
            context.timeout = timeout.map { $0 - waited }
            return context
        }
    }

    /// - Parameters:
    ///   - namesCaller: whether the command must name its caller although this node knows of no permissions.
    ///   - encode: returns the bytes of the answer, or nil for an output that the command cannot have.
    func propose(
        _ bare: KeyValueCommand, _ context: WriteContext, namesCaller: Bool = false,
        encode: @escaping @Sendable (KeyValueOutput) -> [UInt8]?
    ) {
        let isOwn = screen.admits(CollectionOfOne(context.session), of: context.call.principal.name)
        if isOwn, !namesCaller, !published.isRestricted { return submit(bare, context, isNamed: false, encode) }
        screenAndSubmit(bare, context, namesCaller: namesCaller, encode)
    }

    func submit(
        _ bare: KeyValueCommand, _ context: WriteContext, isNamed: Bool,
        _ encode: @escaping @Sendable (KeyValueOutput) -> [UInt8]?
    ) {
        let call = context.call
        let complete = leaseIDs.addingID(to: bare)
        let command = isNamed ? complete.by(.user(call.principal.name)) : complete
        let settle = { @Sendable (result: Result<KeyValueOutput, RaftError>) in
            self.settle(result, of: bare, context, isNamed: isNamed, encode)
        }
        var options = ProposalOptions(
            timeout: context.timeout, session: context.session, forwarding: context.forwarding)
        options.trace = call.span?.context
        guard call.request.count > LargeWrites.smallBytes else {
            return node.propose(command, options: options, completion: settle)
        }
        largeWrites.add(byteCount: call.request.count, of: call.principal, call.answerMemory) {
            [options] waited, done in
            var options = options
            options.timeout = options.timeout.map { $0 - waited }
            self.node.propose(command, options: options) { result in
                done()
                settle(result)
            }
        }
    }

    private func settle(
        _ result: Result<KeyValueOutput, RaftError>, of bare: KeyValueCommand, _ context: WriteContext, isNamed: Bool,
        _ encode: @escaping @Sendable (KeyValueOutput) -> [UInt8]?
    ) {
        switch result {
        case .failure(let error): context.call.fail(RPCStatus(error))
        case .success(let output):
            let output = StoreOutput(output)
            // A session would return the same refusal.
            if !isNamed, context.session == nil, output.lacksCaller {
                return propose(bare, context, namesCaller: true, encode: encode)
            }
            answer(context.call, output, isNamed: isNamed, encode)
        }
    }

    private func answer(
        _ call: ServerCall, _ output: StoreOutput, isNamed: Bool, _ encode: (KeyValueOutput) -> [UInt8]?
    ) {
        switch output {
        case .reply(let reply):
            // A session without an owner returns a stored reply to whoever knows its numbers.
            guard reply.caller == .user(call.principal.name) else {
                return refuse(call, .denied(AccessDenied(call.principal.name, "use a session of another user")))
            }
            answer(call, StoreOutput(reply.output), isNamed: false, encode)
        case _ where isNamed:
            let reason =
                "the session has applied this command before permissions were enabled, and its result is withheld"
            call.fail(RPCStatus(RaftError(.replyDropped, reason, outcome: .unknown)))
        case .refused(let reason): refuse(call, reason)
        case .result(let output):
            guard let bytes = encode(output) else {
                return call.fail(RPCStatus(.internal, "the key-value state answered \(output)"))
            }
            call.respond(bytes)
        }
    }

    func refuse(_ call: ServerCall, _ reason: RefusalReason) {
        guard case .denied(let denied) = reason else { return call.fail(RPCStatus(reason)) }
        audit?.recordRefusal(of: call.principal, denied.reason)
        call.fail(RPCStatus(RaftError(reading: denied)))
    }

    // MARK: Reads

    private func get(_ call: ServerCall) throws(RPCStatus) {
        let request = try GetRequest(decoding: call.request)
        try check(key: request.key)
        read(request.consistency, call) { state in
            try state.rights(of: call.principal)?.checkRead(KeyRange(key: request.key))
            return GetResponse(found: try state.get(request.key)).encoded()
        }
    }

    private func range(_ call: ServerCall) throws(RPCStatus) {
        let request = try RangeRequest(decoding: call.request)
        let most = KeyValueLimits.maximumRangeCount
        let limit = request.limit == 0 ? most : min(Int(request.limit), most)
        read(request.consistency, call) { state in
            let range = KeyRange(from: request.from, upTo: request.upTo)
            try state.rights(of: call.principal)?.checkRead(range)
            return try state.range(range, limit: limit).encoded()
        }
    }

    private func query(_ call: ServerCall) throws(RPCStatus) {
        let request = try QueryRequest(decoding: call.request)
        read(request.consistency, call, at: request.query.revision) { state in
            try state.rights(of: call.principal)?.checkRead(request.query.range)
            // Only the first entries of a result in key order can be continued, so others may be larger.
            let limit =
                request.query.isInKeyOrder ? KeyValueLimits.maximumRangeBytes : KeyValueLimits.maximumResultBytes
            return try state.read(request.query, maximumBytes: limit).encoded()
        }
    }

    /// Reads the state, and answers the call with the result of `body`, which must check the caller's permissions.
    ///
    /// - Parameter revision: the past revision that `body` reads, if any.
    func read(
        _ consistency: Consistency, _ call: ServerCall, at revision: UInt64? = nil,
        _ body: @escaping @Sendable (StateReader) throws -> [UInt8]
    ) {
        let promise = consistency.atNode(offset: published.offset)
        let read = Read(call: call, revision: revision, body: body)
        node.readState(promise, timeout: call.timeout ?? ClientReads.longestRead, forClient: true) { [reads] machine in
            reads.run(read, on: machine)
        } failure: { error in
            call.fail(RPCStatus(error))
        }
    }

    private struct Read: ClientRead {
        static let maximumBytes = KeyValueLimits.maximumResultBytes

        let call: ServerCall
        let revision: UInt64?
        let body: @Sendable (StateReader) throws -> [UInt8]

        var principal: Principal { call.principal }
        var memory: (share: MemoryShare, call: UInt32)? { call.answerMemory.map { ($0, call.stream) } }
        var timeout: Duration? { call.timeout }

        func read(_ state: StateReader, within room: AnswerRoom) throws -> [UInt8] {
            let answer = try body(state)
            try room.check(answer.count)
            return answer
        }

        func answer(_ bytes: [UInt8]) { call.respond(bytes) }
        func fail(_ error: any Error) { call.fail(ClientService.status(error)) }
    }

    /// The status for an error of a read.
    private static func status(_ error: any Error) -> RPCStatus {
        switch error {
        case let status as RPCStatus: status
        case let error as HistoryCompacted: RPCStatus(compacted: error.revision, error.description)
        case let error as FutureRevision: RPCStatus(future: error.current, error.description)
        default: RPCStatus(RaftError(reading: error))
        }
    }

    // MARK: Checks

    /// Runs `body`, and answers the call with the error if it throws one.
    @inline(__always)
    private func answering(_ call: ServerCall, _ body: (ServerCall) throws(RPCStatus) -> Void) {
        do throws(RPCStatus) { try body(call) } catch { call.fail(error) }
    }

    private func check(key: [UInt8], value: [UInt8] = []) throws(RPCStatus) {
        if let reason = KeyValueLimits.refusal(longKey: key) { throw RPCStatus(refusing: reason) }
        try check(value: value)
    }

    func check(value: [UInt8]) throws(RPCStatus) {
        guard value.count <= maximumValueBytes else {
            throw RPCStatus(
                refusing:
                    "the value has \(value.count) bytes, the limit is \(maximumValueBytes); store less, or raise --max-value-bytes on every node"
            )
        }
    }

    // The plain commands refuse long keys, and must do so forever, because members of older versions do. So requests for long
    // keys become nested transactions. Their answers are the same.

    func putLongKey(_ key: [UInt8], _ value: [UInt8], _ context: WriteContext) {
        execute(NestedTransaction(then: [.put(key, value, returnsPrevious: true)]), context) { result in
            PutResult(revision: result.revision, previousRevision: result.results.first?.previous.first?.revision)
                .encoded()
        }
    }

    func deleteLongKey(_ key: [UInt8], _ context: WriteContext) {
        let delete = NestedTransaction(then: [.delete(KeyRange(key: key), returnsPrevious: true)])
        execute(delete, context) { result in
            let previous = result.results.first?.previous.first
            return DeleteResult(revision: previous.map { _ in result.revision }, previousRevision: previous?.revision)
                .encoded()
        }
    }

    func swapLongKey(
        _ key: [UInt8], _ expectation: KeyValueCommand.Expectation, _ value: [UInt8], _ context: WriteContext
    ) {
        let property: NestedTransaction.Condition.Property =
            switch expectation {
            case .value(let value): .value(value)
            case .revision(let revision): .revision(revision)
            case .absent: .created(0)
            }
        let range = KeyRange(key: key)
        var current = KeyQuery(range)
        current.includesValues = false
        let swap = NestedTransaction(
            if: [.init(range, property)], then: [.put(key, value, returnsPrevious: true)], else: [.read(current)])
        execute(swap, context) { result in
            let step = result.results.first
            return SwapResult(
                revision: result.succeeded ? result.revision : nil,
                previousRevision: (step?.previous.first ?? step?.found?.entries.first)?.revision
            ).encoded()
        }
    }

    private func execute(
        _ transaction: NestedTransaction, _ context: WriteContext,
        encode: @escaping @Sendable (NestedTransactionResult) -> [UInt8]
    ) {
        propose(.transaction(KeyValueTransaction(transaction)), context) { output in
            guard case .transaction(let result) = output else { return nil }
            return result.nested.map(encode)
        }
    }

    /// Proposes a command unless the ``WriteScreen`` objects.
    func screenAndSubmit(
        _ command: KeyValueCommand, _ context: WriteContext, namesCaller: Bool,
        _ encode: @escaping @Sendable (KeyValueOutput) -> [UInt8]?
    ) {
        let (call, user) = (context.call, context.call.principal.name)
        let checkCommand: WriteScreen.Completion = { objection, waited in
            if let objection { return self.fail(call, for: objection) }
            let context = context.after(waited)
            self.screen.check(command, by: user, within: context.timeout) { objection, waited in
                var command = command
                if let objection {
                    guard context.session != nil, case .refused(let reason) = objection else {
                        return self.fail(call, for: objection)
                    }
                    // Another attempt may be applied or on its way, so only the session can answer.
                    command = KeyValueCommand(.refuse(reason.encoded))
                }
                self.submit(command, context.after(waited), isNamed: namesCaller || self.published.needsCallers, encode)
            }
        }
        guard let session = context.session?.session else { return checkCommand(nil, .zero) }
        screen.check(session: session, of: user, within: context.timeout, checkCommand)
    }

    var sessions: SessionService<KeyValueMachine> {
        SessionService(node) { call, session, proceed in
            self.screen.check(session: session, of: call.principal.name, within: call.timeout) { objection, _ in
                switch objection {
                case nil: proceed(self.screen.owner(call.principal.name))
                case .failed(let error)?: SessionService<KeyValueMachine>.refuse(call, error)
                case let objection?: self.fail(call, for: objection)
                }
            }
        }
    }

    private func fail(_ call: ServerCall, for objection: WriteScreen.Objection) {
        switch objection {
        case .refused(let reason): refuse(call, reason)
        case .failed(let error): call.fail(RPCStatus(error))
        }
    }
}

extension RPCStatus {
    /// The status for a request that the state machine refuses, or would refuse.
    init(_ reason: RefusalReason) { self.init(refusing: reason.encoded, code: reason.code) }
}

extension ClientService {
    /// Lets the leadership follow the writes of clients, which go to the leader directly.
    fileprivate func reportWrites(_ call: ServerCall) throws(RPCStatus) {
        let report = try ReportWritesRequest(decoding: call.request)
        let isWanted = node.settings.followsWritesAfter != nil
        if isWanted { node.leadership.noteWrites(report.count, near: report.nearest) }
        call.respond(ReportWritesResponse(isWanted: isWanted).encoded())
    }
}
