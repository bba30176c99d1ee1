package import Raft

/// A log store that was opened before the node was made, because its content decides whether the node may start.
package final class OpenedLog: LogStore {
    private let store: any LogStore
    private let recovered: RecoveredLog

    package init(_ store: any LogStore, _ recovered: RecoveredLog) {
        self.store = store
        self.recovered = recovered
    }

    package func open() -> RecoveredLog { recovered }
    package func write(_ operations: [LogOperation]) throws { try store.write(operations) }
    package func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        try store.read(from: first, through: last, maximumBytes: maximumBytes)
    }
    package var shortage: RaftError? { store.shortage }
    package func close() { store.close() }
}
