internal import Raft
internal import RaftClient
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftProcess
internal import RaftTransport

extension ClientService {
    func transact(_ call: ServerCall) throws(RPCStatus) {
        let request = try TxnRequest(decoding: call.request)
        let transaction = request.transaction
        try check(transaction)
        let form = TransactionForm(proposing: transaction, after: newest.revision(of: node))
        guard !transaction.isReadOnly else {
            return read(.linearizable, call, at: transaction.nested?.earliestRevision) { state in
                try state.rights(of: call.principal)?.check(transaction.asNested)
                switch try state.read(form.command) {
                case .transaction(let result): return form.answer(result).encoded()
                case .refused(let reason): throw RPCStatus(RefusalReason(decoding: reason))
                case let output: throw RaftError(.stateMachine, "the key-value state answered \(output)")
                }
            }
        }
        propose(.transaction(form.command), WriteContext(call, request.session, request.forwards)) { output in
            guard case .transaction(let result) = output else { return nil }
            return form.answer(result).encoded()
        }
    }

    func compact(_ call: ServerCall) throws(RPCStatus) {
        let request = try CompactRequest(decoding: call.request)
        let action = "delete the history through revision \(request.revision)"
        audit.changeHistory(action, by: call.principal, published) { end in
            let call = ServerCall(call, telling: end)
            self.propose(.compact(through: request.revision), WriteContext(call, request.session, request.forwards)) {
                output in
                guard case .compacted(let revision) = output else { return nil }
                return CompactResponse(revision: revision).encoded()
            }
        }
    }

    func raiseRevision(_ call: ServerCall) throws(RPCStatus) {
        let wanted = try CompactRequest(decoding: call.request).revision
        audit.changeHistory("raise the revision to \(wanted)", by: call.principal, published) { end in
            let call = ServerCall(call, telling: end)
            self.propose(KeyValueCommand(.raiseRevision(wanted)), WriteContext(call, nil)) { output in
                guard case .compacted(let revision) = output else { return nil }
                return CompactResponse(revision: revision).encoded()
            }
        }
    }

    func awaitCopies(_ call: ServerCall) throws(RPCStatus) {
        let request = try AwaitCopiesRequest(decoding: call.request)
        node.untilDurable(inZones: request.zones, timeout: call.timeout) { call.answer($0) { _ in [] } }
    }

    private func check(_ transaction: KeyValueTransaction) throws(RPCStatus) {
        let nested = transaction.asNested
        try check(nested, maximumCount: maximumTransactionCount)
        let executed = transaction.hasLongKeys ? KeyValueTransaction(nested) : transaction
        if let reason = KeyValueLimits.refusal(executed) { throw RPCStatus(RefusalReason(decoding: reason)) }
        var bytes: [UInt8] = []
        transaction.encode(into: &bytes)
        // Leave some bytes for the other fields of the command.
        let limit = ServerConfiguration.maximumCommandBytes - 1024
        guard bytes.count <= limit else {
            throw RPCStatus(
                refusing:
                    "the transaction has \(bytes.count) bytes, the limit is \(limit); split it into several transactions"
            )
        }
    }

    /// - Parameter maximumCount: the maximum length of each list. Inner transactions may use what is left of it.
    private func check(_ transaction: NestedTransaction, maximumCount: Int) throws(RPCStatus) {
        let counts = [
            (transaction.conditions.count, "comparisons"), (transaction.then.count, "operations"),
            (transaction.otherwise.count, "operations in its else list"),
        ]
        for (count, what) in counts where count > maximumCount {
            throw RPCStatus(
                refusing:
                    "the transaction has \(count) \(what), the limit is \(maximumCount); make it smaller, or raise --max-txn-operations on every node",
                code: "tooManyOperations")
        }
        let left = maximumCount - (counts.map(\.0).max() ?? 0)
        for step in transaction.then + transaction.otherwise {
            switch step.kind {
            case .put(let put): try check(value: put.value ?? [])
            case .transaction(let inner): try check(inner, maximumCount: left)
            case .delete, .read, .grant: break
            }
        }
    }
}
