package import Raft

/// The expected content of a node's data directory, according to what the store has confirmed.
package struct ExpectedStore: Sendable {
    var path: String
    /// Nil until the directory was created.
    var incarnation: Incarnation?
    package var hardState = HardState()
    /// The last entry before the start of the log, after a reset.
    var base = LogID.zero
    /// The last entry that may be purged.
    var purged = LogID.zero
    /// All entries after `base`.
    package var entries: [HeldEntry] = []
    /// The snapshots, newest first.
    var snapshots: [SnapshotManifest] = []
    /// Snapshots that may still exist.
    var leftovers: [SnapshotManifest] = []
    var peers: [NodeID: Incarnation] = [:]

    package var last: LogID { entries.last?.id ?? base }

    package init(path: String, incarnation: Incarnation? = nil) { (self.path, self.incarnation) = (path, incarnation) }

    package func id(_ index: LogIndex) -> LogID {
        index == base.index ? base : entries[index.distance(above: base.index) - 1].id
    }

    package mutating func perform(_ operation: LogOperation) {
        switch operation {
        case .hardState(let state): hardState = state
        case .truncate(let id): entries.removeLast(last.index.distance(above: id.index))
        case .append(let batch): entries += batch.entries
        case .purge(let id): purged = id
        case .reset(let id): (base, purged, entries) = (id, id, [])
        }
    }

    /// Returns every state that a crash during a write of `operations` may leave: after each operation, and after each
    /// entry.
    func states(during operations: [LogOperation]) -> [ExpectedStore] {
        var states = [self]
        var state = self
        for operation in operations {
            if case .append(let batch) = operation {
                for entry in batch.entries {
                    state.entries.append(entry)
                    states.append(state)
                }
            } else {
                state.perform(operation)
                states.append(state)
            }
        }
        return states
    }

    mutating func add(_ manifest: SnapshotManifest) {
        snapshots.insert(manifest, at: snapshots.firstIndex { $0.last.index <= manifest.last.index } ?? snapshots.count)
    }

    /// Applies the rule of `SnapshotStore.prune`: keeps the newest snapshot, and the second one if the log continues
    /// from it.
    mutating func prune(endingBefore index: LogIndex) {
        snapshots = Array(snapshots.prefix(1) + snapshots.dropFirst().prefix(1).filter { $0.last.index >= index })
    }

    /// Returns how `found` differs from this state, or nil if it does not.
    func difference(from found: FoundStore) -> String? {
        guard found.isNew == (incarnation == nil) else {
            return found.isNew
                ? "the directory is new, but should exist" : "the directory exists, but was never created"
        }
        if let incarnation, found.incarnation != incarnation { return "incarnation \(found.incarnation)" }
        guard found.hardState == hardState else { return "\(found.hardState), expected \(hardState)" }
        guard found.last == last else { return "the log ends with \(found.last), expected \(last)" }
        guard found.purged.index >= base.index, found.purged.index <= max(purged.index, base.index),
            found.purged == id(found.purged.index)
        else { return "the log starts after \(found.purged), expected a point from \(base) to \(purged)" }
        let kept = entries[found.purged.index.distance(above: base.index)...]
        guard found.entries.elementsEqual(kept) else {
            let position = zip(found.entries, kept).prefix { $0 == $1 }.count
            return "entry \(found.purged.index.advanced(by: position + 1)) differs from what was written"
        }
        guard found.termStarts == Self.termStarts(kept) else { return "wrong term starts: \(found.termStarts)" }
        guard found.configurations == kept.filter({ $0.kind == .configuration }).map(\.id) else {
            return "wrong configurations: \(found.configurations)"
        }
        guard found.damagedSnapshots.isEmpty else { return "a damaged snapshot: \(found.damagedSnapshots[0])" }
        if let lost = snapshots.first(where: { !found.snapshots.contains($0) }) { return "\(lost) is lost" }
        if let odd = found.snapshots.first(where: { !snapshots.contains($0) && !leftovers.contains($0) }) {
            return "\(odd) should not exist"
        }
        guard found.peers == peers else { return "peers \(found.peers), expected \(peers)" }
        return nil
    }

    static func termStarts(_ entries: ArraySlice<HeldEntry>) -> [LogID] {
        var starts: [LogID] = []
        for entry in entries where entry.id.term != starts.last?.term { starts.append(entry.id) }
        return starts
    }
}

/// The actual content of a data directory.
struct FoundStore {
    var isNew: Bool
    var incarnation: Incarnation
    var hardState: HardState
    var purged: LogID
    var last: LogID
    var termStarts: [LogID]
    var configurations: [LogID]
    var entries: [HeldEntry]
    var snapshots: [SnapshotManifest]
    var damagedSnapshots: [String]
    var peers: [NodeID: Incarnation]
}
