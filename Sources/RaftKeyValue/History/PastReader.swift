internal import Raft
internal import RaftKeyValueModel

/// Reads the values as they were after a past revision.
///
/// The state of a key at that revision is what the first later change has replaced. Without such a change, it is the
/// current state.
struct PastReader {
    let transaction: Transaction
    let revision: UInt64
    /// Whether so little has changed since the revision that looking at all of it costs less than the index.
    let isRecent: Bool
    let budget: ReadBudget?

    /// See ``ValueReader/forEach(in:countsRest:_:)``.
    func forEach(
        in range: KeyRange, countsRest: Bool, _ body: (_ key: Bytes, _ stored: StoredValue) throws -> Bool
    ) throws -> Int {
        var restCount = 0
        let runs = PreviousRuns(transaction: transaction)
        // In order of time: the first one that has a key has its first change.
        let replaced: [any ReplacedKeys] =
            try (isRecent ? [] : runs.cursors(after: revision, from: range.from))
            + [RecentlyReplaced(runs, after: revision, isRecent: isRecent, in: range, budget)]
        let current = try KeyCursor(transaction, from: range.from)
        let previous = transaction.previous
        var currentKey = current.current.map { Array($0.key) }
        while true {
            var least = currentKey
            for keys in replaced {
                guard let key = keys.key else { continue }
                if least.map({ key.lexicographicallyPrecedes($0) }) ?? true { least = key }
            }
            guard let key = least, range.upTo.map({ key.lexicographicallyPrecedes($0) }) ?? true else {
                return restCount
            }
            try budget?.charge(ReadBudget.visitBytes + key.count)
            var change: ChangePosition?
            for keys in replaced where keys.key == key {
                if change == nil { change = keys.position }
                try keys.next()
            }
            func show(_ stored: StoredValue) throws {
                // Otherwise the key was created, or created again, after the revision.
                guard stored.revision <= revision else { return }
                try budget?.charge(restCount > 0 ? 0 : stored.value.count)
                if try restCount > 0 || !key.withUnsafeBytes({ try body($0, stored) }) { restCount += 1 }
            }
            if let change {
                guard try previous.replaced(at: change, show) != nil else {
                    throw RaftError(.corrupt, "key-value state: the state before change \(change) is missing")
                }
            } else if currentKey == key, let location = current.current?.location {
                try show(transaction.source.value(at: location))
            }
            guard restCount == 0 || countsRest else { return 0 }
            if currentKey == key {
                try current.next()
                currentKey = current.current.map { Array($0.key) }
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
