internal import Raft

// Logs of witnesses, which store blank entries with the ids of the real ones.

extension SafetyChecker {
    /// I3: returns the prefix hash of an entry that a node with data has stored.
    func stored(_ entry: Entry, _ mirror: Mirror, on node: NodeID) -> UInt64 {
        let prefix = Self.extend(mirror.entries.last?.prefix ?? 0, by: entry)
        let other = known.updateValue(prefix, forKey: entry.id)
        if let other, other != prefix {
            fail("I3", "two different entries have the id \(entry.id); node \(node) stored the second one")
        }
        if other == nil, !witnesses.isEmpty { tellWitnesses(of: entry.id, prefix, after: mirror.entries.last?.term) }
        return prefix
    }

    /// I21: returns the prefix hash of an entry that a node with data has found on its disk.
    func found(_ entry: Entry, _ mirror: Mirror, on node: NodeID) -> UInt64 {
        let prefix = Self.extend(mirror.entries.last?.prefix ?? 0, by: entry)
        if let other = known[entry.id] {
            if other != prefix { fail("I21", "node \(node) restarted with a different entry \(entry.id)") }
        } else if !witnesses.isEmpty {
            // The write was never reported as complete. The node may lead and send the entry to a witness.
            known[entry.id] = prefix
            tellWitnesses(of: entry.id, prefix, after: mirror.entries.last?.term)
        }
        return prefix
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
        if !isBlank, isKnown {
            fail("I35", "node \(node) is a witness, but stored the content of entry \(entry.id)")
        }
        let prefix = known[entry.id]
        if prefix == nil, isKnown {
            // If the leader restarted now, it would lack the entry, and get no vote from the witness.
            fail("I35", "witness \(node) stored entry \(entry.id), which is on the disk of no node with data")
        }
        return prefix ?? 0
    }

    /// Whether every committed configuration after this one names the node as a witness. One that was removed and joins anew
    /// is an ordinary learner until the leader has heard otherwise, and what is sent meanwhile may arrive later.
    private func hasStayedWitness(_ node: NodeID, after id: LogID) -> Bool {
        history(of: configurations, through: committedMembers).allSatisfy {
            $0.index <= id.index || configurations[$0]?.isWitness(node) == true
        }
    }

    /// I35: a witness never campaigns. I36: judges what was acknowledged before this status.
    func checkWitness(_ status: NodeStatus) {
        if witnesses.contains(status.id), status.role == .leader || status.role == .candidate {
            fail("I35", "node \(status.id) is a witness, but is \(status.role) in term \(status.currentTerm)")
        }
        guard copies != nil else { return }
        let timing = status.configuration?.policy.timing?.electionTimeout
        let timeout = timing ?? (ownLimits[status.id] ?? limits).electionTimeout
        let old = before[status.id]
        take(
            copies?.judge(
                status, timeout.lowerBound, hasChanged: old?.configurationID != status.configurationID,
                hasNewPeers: old?.peers != status.peers, now: now()))
    }

    /// I35: the snapshots of a witness contain no state.
    func checkWitness(_ manifest: SnapshotManifest, on node: NodeID) {
        guard witnesses.contains(node), manifest.byteCount > 0, manifest.configuration.isWitness(node),
            hasStayedWitness(node, after: manifest.configurationID)
        else { return }
        fail("I35", "node \(node) is a witness, but stored the state of a \(manifest)")
    }

    // MARK: Copies

    /// I36: checks a write whose caller was told that it succeeded.
    ///
    /// - Parameter time: When the call began, in nanoseconds.
    func confirmed(_ index: LogIndex, askedAt time: Int64) {
        let position = Int(index.rawValue) - 1
        guard copies != nil, committed.indices.contains(position), case let term = committedBy[position],
            let leader = leaders[term]?.node, let configuration = before[leader]?.configuration
        else { return }
        let data = configuration.voters.filter { !configuration.isWitness($0) }
        // Without a witness among the voters, or as long as the leader does not know it, I6 says all.
        guard data.count < configuration.voters.count, !configuration.isJoint else { return }
        let holders = data.filter { id in
            let held = snapshotPrefix(at: index, on: id) ?? counted(id, at: index).prefix(at: index)
            return held == committed[position].prefix
        }
        guard holders.count * 2 <= data.count else { return }
        copies?.doubt(
            leader, term, since: time,
            "a write was acknowledged at entry \(index), which is only on the disks of \(holders) among the voters with data \(data), although all of them keep up with leader \(leader)"
        )
    }

    /// I37: an entry that a leader commits is on disk in as many zones as the policy asks for.
    func checkZones(of index: LogIndex, heldBy holders: [NodeID], by status: NodeStatus) {
        guard status.role == .leader, let configuration = status.configuration, configuration.policy.durableZones > 1
        else { return }
        func isPlaced(_ configuration: ClusterConfiguration) -> Bool {
            let copies = configuration.members.filter { !$0.isWitness && holders.contains($0.id) }
            return Set(copies.map(\.zone)).count >= configuration.policy.durableZones
        }
        // A leader may commit entries and change the configuration in the same step.
        guard !isPlaced(configuration), before[status.id]?.configuration.map(isPlaced) != true else { return }
        fail(
            "I37",
            "leader \(status.id) committed entry \(index), which is only on the disks of \(holders), but the policy is: \(configuration)"
        )
    }
}
