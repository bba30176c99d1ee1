internal import Raft

// Logs of witnesses, which store blank entries with the ids of the real ones.

extension SafetyChecker {
    /// Returns the prefix hash of an entry that a node with data has stored.
    ///
    /// Invariant I3: Entries with the same index and term are equal, as are all before them.
    func stored(_ entry: Entry, _ mirror: Mirror, on node: NodeID) -> UInt64 {
        let prefix = Self.extend(mirror.entries.last?.prefix ?? 0, by: entry)
        let other = known.updateValue(prefix, forKey: entry.id)
        if let other, other != prefix {
            fail("I3", "two different entries have the id \(entry.id); node \(node) stored the second one")
        }
        noteCopy(of: entry.id, on: node)
        if other == nil, !witnesses.isEmpty { tellWitnesses(of: entry.id, prefix, after: mirror.entries.last?.term) }
        return prefix
    }

    /// I21: returns the prefix hash of an entry that a node with data has found on its disk.
    func found(_ entry: Entry, _ mirror: Mirror, on node: NodeID) -> UInt64 {
        let prefix = Self.extend(mirror.entries.last?.prefix ?? 0, by: entry)
        noteCopy(of: entry.id, on: node)
        if let other = known[entry.id] {
            if other != prefix { fail("I21", "node \(node) restarted with a different entry \(entry.id)") }
        } else if !witnesses.isEmpty {
            // The write was never reported as complete. The node may lead and send the entry to a witness.
            known[entry.id] = prefix
            tellWitnesses(of: entry.id, prefix, after: mirror.entries.last?.term)
        }
        return prefix
    }

    private func noteCopy(of id: LogID, on node: NodeID) {
        if !witnesses.isEmpty, storedOn[id]?.contains(node) != true { storedOn[id, default: []].append(node) }
    }

    /// Records the prefix hash of an entry in the logs of witnesses that have it already. That happens only as long as the
    /// leader does not know that they are witnesses.
    private func tellWitnesses(of id: LogID, _ prefix: UInt64, after term: Term?) {
        predecessors[id] = term ?? 0
        let position = Int(id.index.rawValue) - 1
        for witness in witnesses {
            for mirror in [mirrors[witness], lost[witness]].compactMap(\.self)
            where mirror.entries.indices.contains(position) && mirror.entries[position].term == id.term {
                mirror.entries[position].prefix = prefix
            }
        }
    }

    /// I3, I35: returns the prefix hash that an entry has on other nodes, or 0 as long as none of them has it. A witness
    /// stores the entry without its content.
    ///
    /// Invariant I35: A witness never campaigns and stores no commands or state. It has only entries
    /// that members with data hold in the required zones, and that are on a majority counting the witnesses. So it
    /// refuses a candidate only for entries that may be committed.
    func witnessed(_ entry: Entry, _ mirror: Mirror, on node: NodeID) -> UInt64 {
        let last = mirror.entries.last?.term ?? 0
        if let other = predecessors[entry.id], other != last {
            fail(
                "I3",
                "witness \(node) stored entry \(entry.id) after one of term \(last), other nodes after one of \(other)")
        }
        // The node that sent this entry has the configuration before it, too.
        var isKnown: Bool {
            guard let id = mirror.configurations.last, configurations[id]?.isWitness(node) == true else { return false }
            return hasStayedWitness(node, after: id)
        }
        let isBlank = entry.kind == .configuration || (entry.kind == .blank && entry.payload.isEmpty)
        if !isBlank {
            fail("I35", "node \(node) is a witness, but stored the content of entry \(entry.id)")
        }
        let prefix = known[entry.id]
        if prefix == nil, isKnown {
            // If the leader restarted now, it would lack the entry, and get no vote from the witness.
            fail("I35", "witness \(node) stored entry \(entry.id), which is on the disk of no node with data")
        }
        if entry.id.index.rawValue > committed.count, let holders = storedOn[entry.id],
            !couldCommit(holders, since: mirror.configurations.last ?? .zero), isKnown
        {
            // It would refuse its vote to a member that has every acknowledged write.
            fail("I35", "witness \(node) stored entry \(entry.id), which cannot be committed: only \(holders) have it")
        }
        return prefix ?? 0
    }

    /// Whether copies on these nodes and the witnesses could commit an entry that follows the given configuration.
    ///
    /// The leader may have used a later configuration, even one that is on no disk yet. That shares a set of voters with
    /// the one before it (I12).
    private func couldCommit(_ holders: [NodeID], since first: LogID) -> Bool {
        guard fewestCopies <= 1 || zoneCount(of: holders) >= fewestCopies else { return false }
        func isMajority(of set: [NodeID]) -> Bool {
            set.count { holders.contains($0) || witnesses.contains($0) } > set.count / 2
        }
        return configurations.contains { $0.key >= first && $0.value.voterSets.contains(where: isMajority) }
    }

    /// Whether every committed configuration after this one names the node as a witness. One that was removed and joins anew
    /// is an ordinary learner until the leader has heard otherwise, and what is sent meanwhile may arrive later.
    private func hasStayedWitness(_ node: NodeID, after id: LogID) -> Bool {
        history(of: configurations, through: committedMembers).allSatisfy {
            $0.index <= id.index || configurations[$0]?.isWitness(node) == true
        }
    }

    /// I35: a witness never campaigns.
    func checkWitness(_ status: NodeStatus) {
        if witnesses.contains(status.id), status.role == .leader || status.role == .candidate {
            fail("I35", "node \(status.id) is a witness, but is \(status.role) in term \(status.currentTerm)")
        }
    }

    /// I35: the snapshots of a witness contain no state.
    func checkWitness(_ manifest: SnapshotManifest, on node: NodeID) {
        guard witnesses.contains(node), manifest.byteCount > 0 else { return }
        fail("I35", "node \(node) is a witness, but stored the state of a \(manifest)")
    }
}
