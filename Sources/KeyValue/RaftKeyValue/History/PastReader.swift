internal import Raft
internal import RaftKeyValueModel

/// Reads the values as they were after a past revision.
///
/// The state of a key at that revision is what the first later change has replaced. Without such a change, it is the
/// current state.
struct PastReader {
    let state: StateReader
    let revision: UInt64

    private var transaction: Transaction { state.transaction }
    private var budget: ReadBudget? { state.budget }
    /// Whether so little has changed since the revision that looking at all of it costs less than the index.
    private var isRecent: Bool { state.current - revision <= state.recentCount }

    /// How much a read spends on the values of keys that prove to be too new, before it lists such keys.
    private static let toleratedBytes = 64 << 10

    /// See ``ValueReader/forEach(in:countsRest:_:)``.
    func forEach(
        in range: KeyRange, countsRest: Bool, _ body: (_ key: Bytes, _ stored: StoredValue) throws -> Bool
    ) throws -> Int {
        var (restCount, wastedBytes) = (0, 0)
        var newer: Set<[UInt8]>?
        let runs = PreviousRuns(transaction: transaction)
        // In order of time: the first one that has a key has its first change.
        let replaced: [any ReplacedKeys] =
            try (isRecent ? [] : runs.cursors(after: revision, from: range.from))
            + [RecentlyReplaced(runs, after: isRecent ? revision : max(revision, runs.lastEnd()), in: range, state)]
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
            let isInPage = restCount == 0
            func show(_ stored: StoredValue) throws {
                // Otherwise the key was created, or created again, after the revision.
                guard stored.revision <= revision else {
                    wastedBytes += stored.value.count
                    return
                }
                try budget?.charge(restCount > 0 ? 0 : stored.value.count)
                if try restCount > 0 || !key.withUnsafeBytes({ try body($0, stored) }) { restCount += 1 }
            }
            if newer == nil, wastedBytes > Self.toleratedBytes {
                newer = try absentKeys(in: KeyRange(from: key, upTo: range.upTo))
            }
            let existed = newer?.contains(key) != true
            if existed, let change {
                guard try previous.replaced(at: change, show) != nil else {
                    throw RaftError(.corrupt, "key-value state: the state before change \(change) is missing")
                }
            } else if existed, currentKey == key, let location = current.current?.location {
                try show(transaction.source.value(at: location))
            }
            if isInPage, restCount > 0 {
                guard countsRest else { return 0 }
                if let count = try count(in: KeyRange(from: key, upTo: range.upTo)) { return count }
            }
            if currentKey == key {
                try current.next()
                currentKey = current.current.map { Array($0.key) }
            }
        }
    }

    /// Counts back from the current keys: each later put has added a state, and each replacement has removed one. Nil if
    /// too much has changed.
    private func count(in range: KeyRange) throws -> Int? {
        let (puts, replacements) = transaction.source.outlines
        var added = 0
        guard try puts.forEach(after: revision, in: range, state, { _, _ in added += 1 }),
            try replacements.forEach(after: revision, in: range, state, { _, _ in added -= 1 })
        else { return nil }
        return try state.values.count(in: range) - added
    }

    /// The keys whose first later change has replaced nothing. Empty if too much has changed.
    private func absentKeys(in range: KeyRange) throws -> Set<[UInt8]> {
        let (puts, replacements) = transaction.source.outlines
        var firstPuts: [[UInt8]: ChangePosition] = [:]
        func notePut(_ key: Bytes, _ position: ChangePosition) {
            firstPuts.merge(CollectionOfOne((Array(key), position))) { first, _ in first }
        }
        func noteReplacement(_ key: Bytes, _ position: ChangePosition) {
            if let put = firstPuts[Array(key)], position <= put { firstPuts[Array(key)] = nil }
        }
        guard try puts.forEach(after: revision, in: range, state, notePut),
            try replacements.forEach(after: revision, in: range, state, noteReplacement)
        else { return [] }
        return Set(firstPuts.keys)
    }
}

/// The keys of a range that were replaced after the last run of the index, or after a recent revision.
private final class RecentlyReplaced: ReplacedKeys {
    private var entries: ArraySlice<PreviousRuns.Entry>

    init(_ runs: PreviousRuns, after revision: UInt64, in range: KeyRange, _ state: StateReader) throws {
        var entries: [PreviousRuns.Entry] = []
        func add(_ key: Bytes, _ position: ChangePosition) {
            entries.append(PreviousRuns.Entry(key: Array(key), position: position))
        }
        if try !state.transaction.source.outlines.replacements.forEach(after: revision, in: range, state, add) {
            try runs.forEachEntry(after: revision) { entry in
                try state.budget?.charge(ReadBudget.visitBytes / 8)
                if range.contains(entry.key) { add(entry.key, entry.position) }
                return true
            }
        }
        try state.budget?.charge(ReadBudget.visitBytes / 8 * entries.count)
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
