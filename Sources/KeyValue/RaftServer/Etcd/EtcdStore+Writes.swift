internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

extension EtcdStore {
    func put(_ request: EtcdPutRequest, for caller: EtcdCaller, answer: @escaping Answer<EtcdPutResponse>) {
        let isPlain = !request.wantsPrevious && request.lease == 0 && !request.keepsValue && !request.keepsLease
        if isPlain, KeyValueLimits.refusal(key: request.key) == nil {
            guard request.value.count <= maximumValueBytes else { return answer(.failure(EtcdError.requestTooLarge)) }
            return propose(.put(key: request.key, value: request.value), ClientMethods.put, caller, answer) { applied in
                guard case .done(let revision, _) = applied.output else { return nil }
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
            return propose(.delete(key: key), ClientMethods.delete, caller, answer) { applied in
                switch applied.output {
                case .done: EtcdDeleteResponse(revision: applied.revision, count: 1)
                case .unchanged: EtcdDeleteResponse(revision: applied.revision, count: 0)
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
            return read(consistency, caller, at: transaction.earliestRevision, answer) { state, size in
                try state.rights(of: caller.principal)?.check(transaction)
                return EtcdTransactionResponse(
                    try state.readWhole(transaction, within: size), of: request, before: state.changeRevision,
                    after: state.changeRevision)
            }
        }
        guard request.largestValueBytes <= maximumValueBytes else { return answer(.failure(EtcdError.requestTooLarge)) }
        let form = TransactionForm(proposing: KeyValueTransaction(transaction), after: 0)
        if let reason = KeyValueLimits.refusal(form.command) {
            return answer(.failure(RPCStatus(etcd: RefusalReason(decoding: reason))))
        }
        propose(.transaction(form.command), ClientMethods.txn, caller, answer) { applied in
            guard case .transaction(let result) = applied.output else { return nil }
            return form.answer(result).nested.map {
                EtcdTransactionResponse($0, of: request, before: applied.before, after: applied.after)
            }
        }
    }

    func compact(_ request: EtcdCompaction, for caller: EtcdCaller, answer: @escaping Answer<Int64>) {
        // Reads at the given revision stay possible, so its own changes are kept.
        let through = max(0, request.revision) - 1
        let check: Answer<Void> = { [self] result in
            if let error = result.failure { return answer(.failure(error)) }
            let action = "delete the history through revision \(through)"
            front.audit.changeHistory(action, by: caller.principal, front.published) { [self] end in
                let recorded: Answer<Int64> = { result in
                    end(result.failure)
                    answer(result)
                }
                propose(.compact(through: UInt64(through)), ClientMethods.compact, caller, recorded) { applied in
                    if case .compacted = applied.output { applied.revision } else { nil }
                }
            }
        }
        look(.linearizable, caller, check) { [self] machine in
            guard request.revision <= revision else { throw EtcdError.futureRevision }
            guard through > Int64(clamping: machine.compacted) else { throw EtcdError.compacted }
        }
    }

    // MARK: Proposing

    /// The output of a command that this node has applied, with the revisions of the last change before and after it.
    struct Applied {
        let output: KeyValueOutput
        let before, after: UInt64
        var revision: Int64 { Int64(clamping: after) }
    }

    /// A write of a client on its way.
    private struct Write<Value>: Sendable {
        let command: KeyValueCommand
        let method: Method
        let caller: EtcdCaller
        let answer: Answer<Value>
        let read: @Sendable (Applied) -> Value?
        /// Whether the command must name its caller although this node knows of no permissions.
        var namesCaller = false
        /// Whether this node has refused it although it seemed to lead.
        var mustForward = false

        func succeed(_ applied: Applied) { answer(read(applied).map { .success($0) } ?? .failure(.unexpected)) }
    }

    func forwardedCaller(_ principal: Principal, _ method: Method) -> ForwardedCaller {
        var caller = lastWriter.withLock { last in
            if let last, last.principal == principal, last.caller.method == method.name { return last.caller }
            let caller = ForwardedCaller(identity: principal.uri, method: method.name)
            last = (principal, caller)
            return caller
        }
        // Two connections with the same name may have different certificates.
        caller.origin = principal.origin.encoded
        return caller
    }

    /// - Parameters:
    ///   - method: the method of our own clients that has the same effect. The leader checks that the caller may call
    ///     it.
    ///   - read: returns nil for an output that the command cannot have.
    func propose<Value>(
        _ command: KeyValueCommand, _ method: Method, _ caller: EtcdCaller, _ answer: @escaping Answer<Value>,
        _ read: @escaping @Sendable (Applied) -> Value?
    ) {
        propose(Write(command: command, method: method, caller: caller, answer: answer, read: read), after: nil)
    }

    private func propose<Value>(_ write: Write<Value>, after wait: LeaderWait?) {
        let whole = write.caller.timeout ?? Self.longestCall
        let timeout = wait?.rest(of: whole) ?? whole
        guard front.published.isRestricted else { return enqueue(write, after: wait, within: timeout) }
        front.screen.check(write.command, by: write.caller.principal.name, within: timeout) {
            [self] objection, waited in
            switch objection {
            case nil: enqueue(write, after: wait, within: timeout - waited)
            case .refused(let reason)?: finish(write, .refused(reason))
            case .failed(let error)?: retryOrFail(write, error, after: wait)
            }
        }
    }

    private func retryOrFail<Value>(_ write: Write<Value>, _ error: RaftError, after wait: LeaderWait?) {
        fail(
            RPCStatus(etcd: error), isLeaderless: error.code == .notLeader, after: wait, write.caller,
            byteCount: write.command.byteCount, write.answer
        ) { [self] wait in
            propose(write, after: wait)
        }
    }

    private func enqueue<Value>(_ write: Write<Value>, after wait: LeaderWait?, within timeout: Duration) {
        let byteCount = write.command.valueBytes
        guard byteCount > LargeWrites.smallBytes else { return propose(write, after: wait, within: timeout, done: nil) }
        front.largeWrites.add(byteCount: byteCount, of: write.caller.principal, write.caller.answerMemory) {
            [self] waited, done in
            propose(write, after: wait, within: timeout - waited, done: done)
        }
    }

    private func propose<Value>(
        _ write: Write<Value>, after wait: LeaderWait?, within timeout: Duration, done: (@Sendable () -> Void)?
    ) {
        // A leader saves the preparations for forwarding, which are a twentieth of the cost of a put.
        let isLocal = !write.mustForward && node.withStatus { $0.role == .leader }
        let forwarding: Forwarding =
            isLocal ? .never : .toLeader(for: forwardedCaller(write.caller.principal, write.method))
        node.propose(command(for: write), options: ProposalOptions(timeout: timeout, forwarding: forwarding)) {
            [self] result in
            done?()
            switch result {
            case .failure(let error):
                guard isLocal, error.code == .notLeader else { return retryOrFail(write, error, after: wait) }
                var forwarded = write
                forwarded.mustForward = true
                propose(forwarded, after: wait)
            case .success(let output):
                let output = StoreOutput(output)
                guard !write.namesCaller, output.lacksCaller else { return finish(write, output) }
                var named = write
                named.namesCaller = true
                propose(named, after: wait)
            }
        }
    }

    /// A request tells the revisions. The output of a put has its own.
    private func command<Value>(for write: Write<Value>) -> KeyValueCommand {
        let command = front.leaseIDs.addingID(to: write.command)
        if write.namesCaller || front.published.needsCallers { return command.by(.user(write.caller.principal.name)) }
        if case .put = command { return command }
        return command.by(.unnamed)
    }

    private func finish<Value>(_ write: Write<Value>, _ whole: StoreOutput, in reply: CommandReply? = nil) {
        let output: KeyValueOutput
        switch whole {
        case .reply(let reply): return finish(write, StoreOutput(reply.output), in: reply)
        case .refused(let reason):
            if case .denied(let denied) = reason { noteRefusal(of: write.caller.principal, denied.reason) }
            return write.answer(.failure(RPCStatus(etcd: reason)))
        case .result(let result): output = result
        }
        @Sendable func succeed(at entry: UInt64) {
            let after = reply?.after ?? min(entry, front.published.changeRevision)
            write.succeed(Applied(output: output, before: reply?.before ?? min(entry - 1, after), after: after))
        }
        guard let entry = reply?.entry ?? output.entryRevision else {
            // The write is done, whatever becomes of this read.
            return probe(isSerializable: false, for: write.caller) { _ in succeed(at: .max) }
        }
        guard front.published.current < entry else { return succeed(at: entry) }
        whenApplied(entry, write.caller) { result in
            if let error = result.failure { write.answer(.failure(error)) } else { succeed(at: entry) }
        }
    }

    /// The leader answers a forwarded command before this node has applied it.
    func whenApplied(_ revision: UInt64, _ caller: EtcdCaller, _ answer: @escaping Answer<Void>) {
        front.waits.wait(for: revision, within: min(caller.timeout ?? LeaderWait.longest, LeaderWait.longest)) {
            answer($0 ? .success(()) : .failure(EtcdError.timedOut))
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
    /// The revision of the command, if the output tells it.
    fileprivate var entryRevision: UInt64? {
        switch self {
        case .done(let revision, _): revision
        case .transaction(let result): result.nested?.revision ?? result.revision
        default: nil
        }
    }
}
