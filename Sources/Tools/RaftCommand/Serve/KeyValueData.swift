internal import Raft
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftServer
internal import RaftStorage

/// Lets the commands for snapshots, logs and recoveries work on the server's data.
enum KeyValueData: ServerData {
    static func summary(of snapshot: any SnapshotReader, progress: (Int) -> Void) throws(RaftError) -> any StateSummary
    {
        try KeyValueSummary(of: snapshot, progress: progress)
    }

    static func inspectState(in path: String) throws(Failure) -> (DirectoryCheck.State, String)? {
        switch StateInspection(directory: path) {
        case nil: return nil
        case .unchecked(let reason): throw Failure(.refused, "cannot check the key-value state: \(reason)")
        case .whole(let contents): return (.whole, contents)
        case .unused(let reason): return (.repairable, "\(reason); the next start rebuilds it")
        case .damaged(let reason):
            return (
                .damaged,
                "\(reason). Check the disk and start the node: when it meets the damage, it rebuilds the state from the snapshot and the log"
            )
        }
    }

    static func lastApplied(inState path: String) throws(RaftError) -> LogIndex? {
        try KeyValueMachine.applied(in: path)
    }

    static func restore(
        _ restore: OfflineRestore, of file: String, into path: String,
        progress: @escaping @Sendable (OfflineRestore.Progress) -> Void
    ) throws(RaftError) -> String {
        try KeyValueRecovery.apply(restore, into: path, progress: progress)
        return try KeyValueSummary.permissions(of: SavedSnapshot(file).reader).state
    }

    static func recover(
        _ recovery: OfflineRecovery, into path: String, progress: @escaping @Sendable (OfflineRecovery.Progress) -> Void
    ) throws(RaftError) { try KeyValueRecovery.apply(recovery, into: path, progress: progress) }

    // MARK: Commands

    static func describe(command: ArraySlice<UInt8>) -> (text: String, fields: [JSON.Field])? {
        (try? StoreCommand(KeyValueCommand(decoding: command))).map { (text($0), fields($0)) }
    }

    private static func text(_ command: StoreCommand) -> String {
        switch command {
        case .request(.user(let name), let inner): "\(text(inner)) (user \(name))"
        case .request(_, let inner): text(inner)
        case .changeAccess(let change): "\(change)"
        case .checkpointLeases(let checkpoint): "idle times of \(checkpoint.idleMilliseconds.count) leases"
        case .refuse(let reason): "refused: \(reason)"
        case .raiseRevision(let revision): "continue with revision \(revision)"
        case .setQuota(let quota):
            quota.byteCount == 0
                ? "remove the quota of node \(quota.member)"
                : "set the quota of node \(quota.member) to \(quota.byteCount) bytes"
        case .put(let key, let value): "put \(ByteText.shown(key)) \(ByteText.shown(value))"
        case .delete(let key): "delete \(ByteText.shown(key))"
        case .compareAndSwap(let key, let expectation, let value):
            "put \(ByteText.shown(key)) \(ByteText.shown(value)) \(text(expectation))"
        case .transaction(let transaction): TransactionText.shown(transaction).joined(separator: "; ")
        case .compact(let revision): "compact through \(revision)"
        case .grant(let milliseconds, nil): "grant a lease of \(milliseconds) ms"
        case .grant(let milliseconds, let id?): "grant lease \(id) of \(milliseconds) ms"
        case .revoke(let lease): "end lease \(lease)"
        }
    }

    private static func text(_ expectation: KeyValueCommand.Expectation) -> String {
        switch expectation {
        case .value(let value): "if its value is \(ByteText.shown(value))"
        case .revision(let revision): "if its revision is \(revision)"
        case .absent: "if it is absent"
        }
    }

    private static func fields(_ command: StoreCommand) -> [JSON.Field] {
        switch command {
        case .request(.user(let name), let inner): fields(inner) + [.init("user", .string(name))]
        case .request(_, let inner): fields(inner)
        case .changeAccess(let change):
            [.init("operation", .string("auth")), .init("text", .string("\(change)"))]
        case .checkpointLeases(let checkpoint):
            [
                .init("operation", .string("checkpoint")),
                .init("leases", .number(UInt64(checkpoint.idleMilliseconds.count))),
            ]
        case .refuse(let reason): [.init("operation", .string("refuse")), .init("text", .string(reason))]
        case .raiseRevision(let revision):
            [.init("operation", .string("raise")), .init("revision", .number(revision))]
        case .setQuota(let quota):
            [
                .init("operation", .string("quota")), .init("member", .number(quota.member)),
                .init("bytes", .number(quota.byteCount)), .init("historyBytes", .number(quota.historyBytes)),
            ]
        case .put(let key, let value):
            [.init("operation", .string("put")), JSON.bytes("key", key), JSON.bytes("value", value)]
        case .delete(let key): [.init("operation", .string("delete")), JSON.bytes("key", key)]
        case .compareAndSwap(let key, let expectation, let value):
            [.init("operation", .string("cas")), JSON.bytes("key", key), JSON.bytes("value", value)]
                + [expected(expectation)]
        case .transaction(let transaction):
            [
                .init("operation", .string("txn")),
                .init("clauses", .array(TransactionText.shown(transaction).map { .string($0) })),
            ]
        case .compact(let revision):
            [.init("operation", .string("compact")), .init("through", .number(revision))]
        case .grant(let milliseconds, let id):
            [.init("operation", .string("grant")), .init("milliseconds", .number(milliseconds))]
                + (id.map { [JSON.Field("lease", .number($0))] } ?? [])
        case .revoke(let lease): [.init("operation", .string("revoke")), .init("lease", .number(lease))]
        }
    }

    private static func expected(_ expectation: KeyValueCommand.Expectation) -> JSON.Field {
        switch expectation {
        case .value(let value): JSON.bytes("expectedValue", value)
        case .revision(let revision): .init("expectedRevision", .number(revision))
        case .absent: .init("expectedAbsent", .bool(true))
        }
    }
}

extension KeyValueSummary: StateSummary {}
