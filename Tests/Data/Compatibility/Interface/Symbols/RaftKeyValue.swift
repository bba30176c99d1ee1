import Raft
import RaftKeyValue

// Uses every public symbol that RaftKeyValue had in the released version. This code is compiled and never run.

func usesKeyValueCommand(_ it: inout KeyValueCommand) async throws {
    switch it {
    case .put: break
    case .delete: break
    case .compareAndSwap: break
    case .transaction: break
    case .compact: break
    case .grant: break
    case .revoke: break
    }
    do {
        var v0 = given([UInt8].self)
        it.encode(into: &v0)
    }
    _ = try KeyValueCommand(decoding: given(ArraySlice<UInt8>.self))
    _ = KeyValueCommand.put(key: given([UInt8].self), value: given([UInt8].self))
    _ = KeyValueCommand.delete(key: given([UInt8].self))
    _ = KeyValueCommand.compareAndSwap(
        key: given([UInt8].self), expectation: given(KeyValueCommand.Expectation.self), value: given([UInt8].self))
    _ = KeyValueCommand.transaction(given(KeyValueTransaction.self))
    _ = KeyValueCommand.compact(through: given(UInt64.self))
    _ = KeyValueCommand.grant(milliseconds: given(UInt64.self))
    _ = KeyValueCommand.revoke(lease: given(UInt64.self))
}

func usesKeyValueCommandExpectation(_ it: inout KeyValueCommand.Expectation) async throws {
    switch it {
    case .value: break
    case .revision: break
    case .absent: break
    }
    _ = KeyValueCommand.Expectation.value(given([UInt8].self))
    _ = KeyValueCommand.Expectation.revision(given(UInt64.self))
}

func usesKeyValueOutput(_ it: inout KeyValueOutput) async throws {
    switch it {
    case .done: break
    case .unchanged: break
    case .transaction: break
    case .compacted: break
    case .granted: break
    case .revoked: break
    case .refused: break
    }
    _ = KeyValueOutput.done(revision: given(UInt64.self), previous: given(UInt64?.self))
    _ = KeyValueOutput.unchanged(current: given(UInt64?.self))
    _ = KeyValueOutput.transaction(given(TransactionResult.self))
    _ = KeyValueOutput.compacted(through: given(UInt64.self))
    _ = KeyValueOutput.granted(lease: given(UInt64.self))
    _ = KeyValueOutput.revoked(wasThere: given(Bool.self), keyCount: given(UInt64.self))
    _ = KeyValueOutput.refused(given(String.self))
    do {
        var v0 = given([UInt8].self)
        it.encode(into: &v0)
    }
    _ = try KeyValueOutput(decoding: given(ArraySlice<UInt8>.self))
}

func usesKeyValueLimits() async throws {
    _ = KeyValueLimits.maximumKeyBytes as Int
    _ = KeyValueLimits.defaultMaximumValueBytes as Int
    _ = KeyValueLimits.maximumRangeCount as Int
    _ = KeyValueLimits.maximumRangeBytes as Int
    _ = KeyValueLimits.maximumResultBytes as Int
    _ = KeyValueLimits.maximumDeletedCount as Int
    _ = KeyValueLimits.maximumReplacedBytes as Int
    _ = KeyValueLimits.leaseMilliseconds as ClosedRange<UInt64>
    _ = KeyValueLimits.refusal(key: given([UInt8].self))
    _ = KeyValueLimits.refusal(given(KeyValueTransaction.self))
    _ = KeyValueLimits.refusal(leaseMilliseconds: given(UInt64.self))
}

func usesKeyValueMachine(_ it: inout KeyValueMachine) async throws {
    _ = KeyValueMachine.execution as StateMachineExecution
    _ = it.lastApplied as LogID?
    _ = it.discardReason as String?
    _ = it.compacted as UInt64
    _ = try KeyValueMachine(directory: given(String.self), initialMapBytes: given(Int.self))
    _ = try KeyValueMachine(directory: given(String.self))
    try it.discard(ifAbove: given(LogID.self))
    try KeyValueMachine.erase(directory: given(String.self))
    try it.open(logEnd: given(LogID.self))
    _ = try it.apply(given(KeyValueCommand.self), at: given(LogID.self))
    do {
        var v1 = given([KeyValueOutput].self)
        try it.apply(given(CommandBatch<KeyValueCommand>.self), into: &v1)
    }
    do {
        var v1 = given([KeyValueOutput].self)
        try it.apply(
            given(CommandBatch<KeyValueCommand>.self), into: &v1,
            keeping: given((([KeyValueOutput]) -> [SessionRecord]).self))
    }
    _ = KeyValueMachine.sessions as SessionSupport
    _ = try it.keptSessions()
    _ = KeyValueMachine.makesSnapshots as Bool
    _ = try it.snapshot()
    do {
        var v0 = given(SnapshotContents.self)
        try it.restore(&v0, through: given(LogID.self))
    }
    do {
        var v0 = given(SnapshotContents.self)
        try it.restore(&v0, through: given(LogID.self), sessions: given([SessionRecord].self))
    }
    try it.close()
    _ = try it.get(given([UInt8].self))
    _ = try it.range(given(KeyRange.self), limit: given(Int.self), maximumBytes: given(Int.self))
    _ = try it.range(given(KeyRange.self))
    _ = try it.changes(after: given(ChangePosition.self), in: given(KeyRange.self), maximumBytes: given(Int.self))
    _ = try it.changes(after: given(ChangePosition.self))
    _ = try it.leases()
    _ = try it.leaseMilliseconds(given(UInt64.self))
    _ = try it.historyBytes()
    _ = try it.read(given(KeyValueTransaction.self))
}

func usesHistoryCompacted(_ it: inout HistoryCompacted) async throws {
    _ = it.revision as UInt64
    _ = it.description as String
}
