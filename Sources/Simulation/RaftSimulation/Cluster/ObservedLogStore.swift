package import Raft

/// A log store that reports to the checker what has become durable.
package final class ObservedLogStore: LogStore, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    private let inner: any LogStore
    private let node: NodeID
    private let checker: SafetyChecker
    private let fileSystem: SimulatedFileSystem
    /// The directory of the segments.
    private let path: String
    /// The operations of the write in progress.
    package private(set) var underWay: [LogOperation] = []
    /// Whether the node is crashing in the middle of a write. Its result is then not reported.
    package var isFailing = false

    package init(
        _ inner: any LogStore, node: NodeID, checker: SafetyChecker, fileSystem: SimulatedFileSystem, path: String
    ) {
        self.inner = inner
        self.node = node
        self.checker = checker
        self.fileSystem = fileSystem
        self.path = path
    }

    private func countNames(_ isCounted: (String) -> Bool) -> Int {
        (try? fileSystem.list(path))?.count(where: isCounted) ?? 0
    }

    package func open() throws -> RecoveredLog {
        let broken = countNames { $0.hasSuffix(".broken") }
        let segments = countNames { !$0.hasSuffix(".broken") }
        let log = try inner.open()
        let entries = try inner.entries(of: log)
        if countNames({ $0.hasSuffix(".broken") }) > broken { checker.reached(.tornTailPassed) }
        checker.reached(
            log.last == .zero ? .recoveredNothing : segments > 2 ? .recoveredManySegments : .recoveredOneSegment)
        checker.recovered(log, entries, on: node)
        return log
    }

    package func write(_ operations: [LogOperation]) throws {
        // Operations that the store has kept for lack of room come first.
        underWay = underWay.isEmpty ? operations : underWay + operations
        let before = fileSystem.nameCount
        try inner.write(operations)
        guard !isFailing else { return }
        if fileSystem.nameCount > before { checker.reached(.segmentRolled) }
        checker.wrote(underWay, on: node)
        underWay = []
    }

    package var shortage: RaftError? { inner.shortage }

    package func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        try inner.read(from: first, through: last, maximumBytes: maximumBytes)
    }

    package func close() { inner.close() }
}

extension LogStore {
    package func entries(of log: RecoveredLog) throws -> [Entry] {
        var entries: [Entry] = []
        var next = log.purged.index.next
        while next <= log.last.index {
            let batch = try read(from: next, through: log.last.index, maximumBytes: 1 << 16)
            entries += (0..<batch.count).map { batch[$0] }
            next = batch.lastIndex.next
        }
        return entries
    }
}
