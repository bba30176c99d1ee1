package import Raft

// Checks snapshots, and logs that were purged or replaced by a snapshot.

extension SafetyChecker {
    /// Returns the committed entries through `id`, or nil if `id` is not committed.
    func history(through id: LogID) -> [(term: Term, prefix: UInt64, bytes: Int)]? {
        let count = Int(id.index.rawValue)
        guard count <= committed.count, count == 0 || committed[count - 1].id == id else { return nil }
        return committed[..<count].map { ($0.id.term, $0.prefix, 0) }
    }

    /// Returns the ids of those configurations that are committed, through `id`, in order.
    func history(of configurations: [LogID: ClusterConfiguration], through id: LogID) -> [LogID] {
        configurations.keys.filter { known in
            let position = Int(known.index.rawValue) - 1
            return known.index <= id.index && position < committed.count && committed[position].id == known
        }.sorted { $0.index < $1.index }
    }

    /// I22: a node makes at most one snapshot of an entry, plus one for each time that its files were damaged.
    func snapshotBuilt(_ manifest: SnapshotManifest, on node: NodeID) {
        let index = manifest.last.index
        builds[node, default: [:]][index, default: 0] += 1
        let (count, rotCount) = (builds[node]![index]!, rotCounts[node] ?? 0)
        guard count > 1 else { return }
        reached(.snapshotBuiltAgain)
        if count > 1 + rotCount {
            fail(
                "I22",
                "node \(node) made \(count) snapshots of entry \(index), although its files were damaged only \(rotCount) times"
            )
        }
    }

    /// Records damage to the newest snapshot of a stopped node.
    func damagedSnapshot(of node: NodeID) {
        guard let newest = newestSnapshot(of: node)?.last else { return }
        // If two snapshots end with the same entry, the other one may be intact.
        if snapshots[node]!.manifests.count(where: { $0.last == newest }) == 1 { damagedAtStart[node] = newest }
    }

    /// Records that a snapshot is out of use. An intact copy may take its place, and a crash may keep that from being reported.
    func snapshotSetAside(_ id: SnapshotID, on node: NodeID) {
        let last = snapshots[node]?.manifests.first { $0.id == id }?.last
        if damagedAtStart[node] == last { damagedAtStart[node] = nil }
        // A member that closes drops a snapshot that may have the wrong state, and may later make one of the right state.
        guard mayCloseMembers, let last, let manifests = snapshots[node]?.manifests else { return }
        var kept = DurableSnapshots()
        for manifest in manifests where manifest.id != id { kept.add(manifest) }
        snapshots[node] = kept
        builds[node]?[last.index] = nil
    }

    /// I20, I7: the last entry of a snapshot is committed.
    func snapshotDurable(_ manifest: SnapshotManifest, on node: NodeID) {
        if damagedAtStart[node] == manifest.last { damagedAtStart[node] = nil }
        guard history(through: manifest.last) != nil else {
            return fail("I7", "node \(node) stored a \(manifest), whose last entry is not committed")
        }
        if !witnesses.isEmpty { checkWitness(manifest, on: node) }
        snapshots[node, default: DurableSnapshots()].add(manifest)
    }

    /// I21: after a restart, the newest durable snapshot exists, or a newer one.
    func recoveredSnapshots(_ found: RecoveredSnapshots, on node: NodeID) {
        guard !isRotten(node) else {
            snapshots[node] = DurableSnapshots()
            for manifest in found.manifests { snapshots[node]!.add(manifest) }
            if !found.manifests.contains(where: { $0.last == damagedAtStart[node] }) { damagedAtStart[node] = nil }
            return
        }
        for line in found.damaged { fail("I21", "node \(node) restarted with a damaged snapshot: \(line)") }
        let newest = found.manifests.first?.last.index ?? 0
        if let known = newestSnapshot(of: node), newest < known.last.index {
            fail("I21", "node \(node) restarted without its \(known)")
        }
        snapshots[node] = DurableSnapshots()
        for manifest in found.manifests { snapshotDurable(manifest, on: node) }
    }

    func newestSnapshot(of node: NodeID) -> SnapshotManifest? {
        snapshots[node]?.manifests.max { $0.last.index < $1.last.index }
    }

    /// The last index of the newest durable snapshot of this node, or 0 if it has none.
    package func snapshotEnd(of node: NodeID) -> LogIndex { snapshots[node]?.end ?? 0 }

    /// The prefix hash of an entry that is part of a durable snapshot. It counts as stored even before the log is reset
    /// to the end of the snapshot, because a restart would complete that.
    package func snapshotPrefix(at index: LogIndex, on node: NodeID) -> UInt64? {
        guard index > 0, index <= snapshotEnd(of: node) else { return nil }
        return committed[Int(index.rawValue) - 1].prefix
    }

    /// I10: a node purges only entries that are in a durable snapshot and that its state machine has applied.
    func purged(through id: LogID, on node: NodeID) {
        if let applied = before[node]?.lastApplied, id.index > applied {
            fail("I10", "node \(node) purged its log through \(id), but has applied only \(applied)")
        }
        guard snapshotEnd(of: node) > 0, snapshotEnd(of: node) >= id.index else {
            return fail(
                "I10",
                "node \(node) purged its log through \(id), but its newest snapshot is \(newestSnapshot(of: node).map { "\($0)" } ?? "none")"
            )
        }
    }

    /// Records that the log restarts after `id`. A durable snapshot must end there, and no committed entry may be lost.
    func reset(to id: LogID, on node: NodeID) -> [(term: Term, prefix: UInt64, bytes: Int)] {
        if snapshots[node]?.manifests.contains(where: { $0.last == id }) != true {
            fail("I10", "node \(node) reset its log to \(id), but has no durable snapshot that ends there")
        }
        if damagedAtStart[node] == id {
            fail("I21", "node \(node) reset its log to \(id) with a snapshot that was damaged before the start")
        }
        let held = mirrors[node]!
        if let next = committed.dropFirst(Int(id.index.rawValue)).first, held.prefix(at: next.id.index) == next.prefix {
            fail("I7", "node \(node) reset its log to \(id), and lost the committed entry \(next.id)")
        }
        guard let history = history(through: id) else {
            fail("I7", "node \(node) reset its log to \(id), which is not committed")
            return []
        }
        return history
    }

    /// I8, I10: checks what a status says about the snapshot, the start of the log, and the disk.
    ///
    /// Invariant I10: Purged ≤ newest durable snapshot ≤ committed ≤ last index, and purged ≤ applied ≤ committed.
    /// Whatever counts as durable is on disk.
    func checkSnapshot(_ status: NodeStatus) {
        let node = status.id
        let index = status.snapshot?.last.index ?? 0
        if let old = before[node], index < old.snapshot || status.purged < old.purged {
            fail("I8", "node \(node): the end of its snapshot or the start of its log decreased")
        }
        if status.purged > index { fail("I10", "node \(node) purged its log beyond its snapshot") }
        if index > status.commitIndex { fail("I10", "node \(node) has a snapshot beyond its commitIndex") }
        let onDisk = mirrors[node]?.entries.count ?? 0
        if status.durableIndex.rawValue > UInt64(onDisk),
            status.durableIndex > snapshotEnd(of: node)
        {
            fail("I10", "node \(node) reports \(status.durableIndex) as durable, but its disk ends at \(onDisk)")
        }
        // Entries in a snapshot are durable, whatever the log still holds.
        let end = Int(status.last.index.rawValue)
        if status.durableIndex == status.last.index, end > Int(snapshotEnd(of: node).rawValue),
            end <= onDisk, case let held = mirrors[node]!.entries[end - 1].term, held != status.last.term
        {
            fail("I10", "node \(node) reports \(status.last) as durable, but the entry on its disk has term \(held)")
        }
    }

    /// Checks that a restored state is equal to the one after applying every entry through `last`.
    ///
    /// Invariant I20: A snapshot restores the state and sessions after its last entry. All nodes have the same state
    /// after the same entry.
    package func restored(_ state: UInt64, after command: LogIndex, through last: LogID, on node: NodeID) {
        if command > 0, let expected = applied[command]?.state, expected != state {
            fail("I20", "node \(node) restored a state that differs from the one after entry \(command)")
        }
        for index in stride(from: command.rawValue + 1, through: last.index.rawValue, by: 1)
        where applied[LogIndex(index)] != nil {
            fail("I20", "node \(node) restored a snapshot through \(last) that lacks entry \(index)")
        }
        if let applied = appliedOn[node], applied > last.index {
            fail("I8", "node \(node) had applied entry \(applied), and then restored an older snapshot through \(last)")
        }
        appliedOn[node] = last.index
    }
}

extension Entry {
    /// The number of bytes in this entry that come from a caller.
    var proposedBytes: Int {
        switch kind {
        case .command, .sessionCommand, .session: payload.count
        case .blank, .configuration: 0
        }
    }
}
