internal import Raft
internal import RaftClient
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

// The plain commands refuse long keys, and must do so forever, because members of older versions do. So requests for long
// keys become nested transactions. Their answers are the same.

extension ClientService {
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
}
