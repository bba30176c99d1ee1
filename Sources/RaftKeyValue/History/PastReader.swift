internal import CLMDB
internal import Raft
internal import RaftKeyValueModel

/// Reads the values as they were after a past revision.
///
/// The state of a key at that revision is what the first later change has replaced. Without such a change, it is the
/// current state.
struct PastReader {
    let transaction: OpaquePointer
    let databases: Databases
    let revision: UInt64
    /// Whether so little has changed since the revision that looking at all of it costs less than the index.
    let isRecent: Bool
    let budget: ReadBudget?

    /// Calls `body` with each key of a range, in order, until it returns false.
    func forEach(
        in range: KeyRange, _ body: (_ key: UnsafeRawBufferPointer, _ stored: StoredValue) throws -> Bool
    ) throws {
        let runs = PreviousRuns(transaction: transaction, databases: databases)
        // In order of time: the first one that has a key has its first change.
        let replaced: [any ReplacedKeys] =
            try (isRecent ? [] : runs.cursors(after: revision, from: range.from))
            + [RecentlyReplaced(runs, after: revision, isRecent: isRecent, in: range, budget)]
        let current = try KeyCursor(transaction, databases, from: range.from)
        let previous = PositionRows(transaction: transaction, database: databases.previous)
        var currentKey = current.key.map { Array($0) }
        while true {
            var least = currentKey
            for keys in replaced {
                guard let key = keys.key else { continue }
                if least.map({ key.lexicographicallyPrecedes($0) }) ?? true { least = key }
            }
            guard let key = least, range.upTo.map({ key.lexicographicallyPrecedes($0) }) ?? true else { return }
            try budget?.charge(ReadBudget.visitBytes + key.count)
            var change: ChangePosition?
            for keys in replaced where keys.key == key {
                if change == nil { change = keys.position }
                try keys.next()
            }
            var isWanted = true
            func show(_ stored: StoredValue) throws {
                // Otherwise the key was created, or created again, after the revision.
                guard stored.revision <= revision else { return }
                try budget?.charge(stored.value.count)
                isWanted = try key.withUnsafeBytes { try body($0, stored) }
            }
            if let change {
                guard try previous.replaced(at: change, show) != nil else {
                    throw RaftError(.corrupt, "key-value state: the state before change \(change) is missing")
                }
            } else if currentKey == key {
                try show(StoredValue(current.data))
            }
            guard isWanted else { return }
            if currentKey == key {
                try current.next()
                currentKey = current.key.map { Array($0) }
            }
        }
    }
}

/// The keys of a range that were replaced after the last run of the index, or after a recent revision.
private final class RecentlyReplaced: ReplacedKeys {
    private var entries: ArraySlice<PreviousRuns.Entry>

    init(_ runs: PreviousRuns, after revision: UInt64, isRecent: Bool, in range: KeyRange, _ budget: ReadBudget?) throws
    {
        var entries: [PreviousRuns.Entry] = []
        try runs.forEachEntry(after: isRecent ? revision : nil) { entry in
            try budget?.charge(ReadBudget.visitBytes / 8)
            if entry.position.revision > revision, range.contains(entry.key) {
                entries.append(PreviousRuns.Entry(key: Array(entry.key), position: entry.position))
            }
            return true
        }
        entries.sort(by: <)
        self.entries = entries[...]
    }

    var key: [UInt8]? { entries.first?.key }
    var position: ChangePosition { entries.first?.position ?? ChangePosition(revision: .max) }

    func next() {
        guard let key else { return }
        entries = entries.drop { $0.key == key }
    }
}
