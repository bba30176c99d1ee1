import Raft
import RaftKeyValueModel

// Uses every public symbol that RaftKeyValueModel had in the released version. This code is compiled and never run.

func usesKeyChange(_ it: inout KeyChange) async throws {
    it.revision = it.revision as UInt64
    it.ordinal = it.ordinal as UInt32
    it.key = it.key as [UInt8]
    it.entry = it.entry as KeyValue?
    _ = KeyChange(
        revision: given(UInt64.self), ordinal: given(UInt32.self), key: given([UInt8].self),
        entry: given(KeyValue?.self))
    _ = it.position as ChangePosition
}

func usesChangePosition(_ it: inout ChangePosition) async throws {
    it.revision = it.revision as UInt64
    it.ordinal = it.ordinal as UInt32
    _ = ChangePosition(revision: given(UInt64.self), ordinal: given(UInt32.self))
    _ = ChangePosition(revision: given(UInt64.self))
    _ = ChangePosition(before: given(UInt64.self))
    _ = it.description as String
}

func usesChangePage(_ it: inout ChangePage) async throws {
    it.changes = it.changes as [KeyChange]
    it.position = it.position as ChangePosition
    it.isComplete = it.isComplete as Bool
    _ = ChangePage(changes: given([KeyChange].self), position: given(ChangePosition.self), isComplete: given(Bool.self))
}

func usesKeyRange(_ it: inout KeyRange) async throws {
    it.from = it.from as [UInt8]
    it.upTo = it.upTo as [UInt8]?
    _ = KeyRange(from: given([UInt8].self), upTo: given([UInt8]?.self))
    _ = KeyRange()
    _ = KeyRange(prefix: given([UInt8].self))
    _ = KeyRange(key: given([UInt8].self))
    _ = it.onlyKey as [UInt8]?
    _ = it.contains(given([UInt8].self))
}

func usesKeyValue(_ it: inout KeyValue) async throws {
    it.key = it.key as [UInt8]
    it.value = it.value as [UInt8]
    it.revision = it.revision as UInt64
    it.created = it.created as UInt64
    it.version = it.version as UInt64
    it.lease = it.lease as UInt64?
    _ = KeyValue(
        key: given([UInt8].self), value: given([UInt8].self), revision: given(UInt64.self),
        created: given(UInt64?.self), version: given(UInt64.self), lease: given(UInt64?.self))
    _ = KeyValue(key: given([UInt8].self), value: given([UInt8].self), revision: given(UInt64.self))
}

func usesKeyValuePage(_ it: inout KeyValuePage) async throws {
    it.entries = it.entries as [KeyValue]
    it.hasMore = it.hasMore as Bool
    _ = KeyValuePage(entries: given([KeyValue].self), hasMore: given(Bool.self))
}

func usesKeyValueTransaction(_ it: inout KeyValueTransaction) async throws {
    it.comparisons = it.comparisons as [KeyValueTransaction.Comparison]
    it.then = it.then as [KeyValueTransaction.Operation]
    it.otherwise = it.otherwise as [KeyValueTransaction.Operation]
    _ = KeyValueTransaction(
        if: given([KeyValueTransaction.Comparison].self), then: given([KeyValueTransaction.Operation].self),
        else: given([KeyValueTransaction.Operation].self))
    _ = KeyValueTransaction()
    _ = it.isReadOnly as Bool
    _ = KeyValueTransaction.maximumCount as Int
}

func usesKeyValueTransactionComparison(_ it: inout KeyValueTransaction.Comparison) async throws {
    it.key = it.key as [UInt8]
    it.property = it.property as KeyValueTransaction.Comparison.Property
    it.relation = it.relation as KeyValueTransaction.Comparison.Relation
    _ = KeyValueTransaction.Comparison(
        key: given([UInt8].self), property: given(KeyValueTransaction.Comparison.Property.self),
        relation: given(KeyValueTransaction.Comparison.Relation.self))
    _ = KeyValueTransaction.Comparison(
        key: given([UInt8].self), property: given(KeyValueTransaction.Comparison.Property.self))
    _ = KeyValueTransaction.Comparison.absent(given([UInt8].self))
    _ = KeyValueTransaction.Comparison.present(given([UInt8].self))
}

func usesKeyValueTransactionComparisonProperty(_ it: inout KeyValueTransaction.Comparison.Property) async throws {
    switch it {
    case .value: break
    case .revision: break
    case .created: break
    case .version: break
    }
    _ = KeyValueTransaction.Comparison.Property.value(given([UInt8].self))
    _ = KeyValueTransaction.Comparison.Property.revision(given(UInt64.self))
    _ = KeyValueTransaction.Comparison.Property.created(given(UInt64.self))
    _ = KeyValueTransaction.Comparison.Property.version(given(UInt64.self))
}

func usesKeyValueTransactionComparisonRelation(_ it: inout KeyValueTransaction.Comparison.Relation) async throws {
    switch it {
    case .equal: break
    case .notEqual: break
    case .less: break
    case .greater: break
    }
    _ = KeyValueTransaction.Comparison.Relation(rawValue: given(UInt8.self))
}

func usesKeyValueTransactionOperation(_ it: inout KeyValueTransaction.Operation) async throws {
    switch it {
    case .put: break
    case .delete: break
    case .range: break
    }
    _ = KeyValueTransaction.Operation.put(
        key: given([UInt8].self), value: given([UInt8].self), returnsPrevious: given(Bool.self),
        lease: given(UInt64?.self))
    _ = KeyValueTransaction.Operation.delete(given(KeyRange.self), returnsPrevious: given(Bool.self))
    _ = KeyValueTransaction.Operation.range(given(KeyRange.self), limit: given(UInt32.self))
    _ = KeyValueTransaction.Operation.get(given([UInt8].self))
    _ = KeyValueTransaction.Operation.delete(given([UInt8].self), returnsPrevious: given(Bool.self))
    _ = KeyValueTransaction.Operation.delete(given([UInt8].self))
    _ = it.isRead as Bool
}

func usesTransactionResult(_ it: inout TransactionResult) async throws {
    it.succeeded = it.succeeded as Bool
    it.revision = it.revision as UInt64?
    it.results = it.results as [OperationResult]
    _ = TransactionResult(
        succeeded: given(Bool.self), revision: given(UInt64?.self), results: given([OperationResult].self))
}

func usesOperationResult(_ it: inout OperationResult) async throws {
    switch it {
    case .put: break
    case .deleted: break
    case .range: break
    }
    _ = OperationResult.put(previous: given(KeyValue?.self))
    _ = OperationResult.deleted(count: given(UInt64.self), previous: given([KeyValue].self))
    _ = OperationResult.range(given(KeyValuePage.self))
}

func usesLeaseSummary(_ it: inout LeaseSummary) async throws {
    it.id = it.id as UInt64
    it.milliseconds = it.milliseconds as UInt64
    it.keyCount = it.keyCount as UInt64
    _ = LeaseSummary(id: given(UInt64.self), milliseconds: given(UInt64.self), keyCount: given(UInt64.self))
}
