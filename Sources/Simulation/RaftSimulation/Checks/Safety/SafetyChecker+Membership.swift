package import Raft

extension ClusterConfiguration {
    /// Whether these are a majority of each set of voters. Independent of the code of the nodes, which may be wrong.
    func isDecided(by agrees: (NodeID) -> Bool) -> Bool {
        voterSets.allSatisfy { set in set.count { agrees($0) } * 2 > set.count }
    }

    /// Whether this member should lead, may lead, or must not. Independent of the code of the nodes, too.
    package func wish(for id: NodeID) -> LeadershipPreference? {
        guard let member = member(id) else { return nil }
        if member.isWitness { return .never }
        let isInPreferredZone = policy.preferredZone != nil && member.zone == policy.preferredZone
        return member.preference == .ordinary && isInPreferredZone ? .preferred : member.preference
    }
}

extension SafetyChecker {
    /// Checks that the configuration in force is in the log, whether committed or not.
    ///
    /// Invariant I13: The effective configuration comes from the log, or is a snapshot's committed one. Each voter set
    /// counts separately, and nobody else counts.
    func checkConfiguration(_ status: NodeStatus, isWriting: Bool) {
        let id = status.configurationID
        if id != before[status.id]?.configurationID, let said = configurations[id], status.configuration != said {
            fail("I13", "node \(status.id) uses configuration \(id), but with other members than that entry has")
        }
        if id.index > status.last.index {
            fail("I13", "node \(status.id) uses configuration \(id), but its log ends at \(status.last)")
        }
        // Entries in a snapshot are committed.
        if id != before[status.id]?.configurationID, id.index > 0, id.index <= status.snapshot?.last.index ?? 0,
            id.index.rawValue <= UInt64(committed.count), committed[Int(id.index.rawValue) - 1].id != id
        {
            fail("I13", "node \(status.id) uses configuration \(id) from its snapshot, which is not committed")
        }
        // If everything is on disk, compare with the disk, except for entries in a snapshot.
        guard status.durableIndex == status.last.index, id.index > status.snapshot?.last.index ?? 0,
            let entries = mirrors[status.id]?.entries, id.index.rawValue <= UInt64(entries.count), id.index > 0
        else { return }
        if !isWriting, let newest = mirrors[status.id]?.configurations.last, newest.index > id.index {
            fail("I13", "node \(status.id) uses configuration \(id), but its disk has a newer one, \(newest)")
        }
        let held = entries[Int(id.index.rawValue) - 1].term
        if held != id.term {
            fail("I13", "node \(status.id) uses configuration \(id), but the entry on its disk has term \(held)")
        }
    }

    /// Whether this node was removed for good: the committed configuration does not contain it, and no later one,
    /// committed or not, adds it again. Otherwise its data must be kept.
    func isRemoved(_ node: NodeID) -> Bool {
        guard let last = committed.last?.id, let id = history(of: configurations, through: last).last,
            let configuration = configurations[id], !configuration.contains(node),
            configuration.removed.contains(where: { $0.id == node })
        else { return false }
        // A configuration on the disk of a stopped node may still become committed.
        let isComingBack = nodes.contains { other in
            if let look = before[other], look.configurationID.index > id.index,
                look.configuration?.contains(node) == true
            {
                return true
            }
            return mirrors[other]!.configurations.contains {
                $0.index > id.index && configurations[$0]?.contains(node) == true
            }
        }
        return !isComingBack
    }

    /// I12: whether the members have changed since configuration `seen`. A request that is guarded by it must then be
    /// refused.
    ///
    /// - Parameter asked: The current status of the leader that received the request.
    func isOutdated(_ seen: LogID, _ asked: NodeStatus) -> Bool {
        guard asked.role == .leader, let old = configurations[seen], let new = asked.configuration else { return false }
        return old.voterSets != new.voterSets || old.members.map(\.id) != new.members.map(\.id)
    }

    /// Records how much of the log a reply acknowledges to a leader.
    package func acknowledged(_ reply: PeerReply, by node: NodeID, to leader: NodeID) {
        let (term, index): (Term, LogIndex)
        switch reply {
        case .append(let append):
            guard case .accepted(let through) = append.outcome else { return }
            (term, index) = (append.term, through)
        case .snapshot(let snapshot):
            guard case .installed(let through) = snapshot.outcome else { return }
            (term, index) = (snapshot.term, through)
        case .vote, .heartbeat, .readIndex, .forward: return
        }
        if acks[leader]?.term ?? 0 > term { return }
        if acks[leader]?.term != term { acks[leader] = (term, [:]) }
        acks[leader]!.through[node] = max(acks[leader]!.through[node] ?? 0, index)
    }

    /// I6: an entry that a leader considers durable on a peer is on the peer's disk, is equal to the leader's, and was
    /// acknowledged by the peer in this term.
    func checkMatches(_ status: NodeStatus) {
        let old = before[status.id]?.peers ?? []
        for peer in status.peers where peer.matchIndex > 0 {
            if old.contains(where: { $0.id == peer.id && $0.matchIndex == peer.matchIndex }) { continue }
            let told = acks[status.id].flatMap { $0.term == status.currentTerm ? $0.through[peer.id] : nil } ?? 0
            if told < peer.matchIndex {
                return fail(
                    "I6",
                    "leader \(status.id) considers entry \(peer.matchIndex) durable on node \(peer.id), which has acknowledged only \(told) in term \(status.currentTerm)"
                )
            }
            // A peer in a later term may have truncated its log. This leader can then no longer commit anything.
            guard let mirror = mirrors[peer.id], mirror.hardState.currentTerm <= status.currentTerm else { continue }
            // A durable snapshot counts even before it has replaced the log, because a restart would continue from it.
            let theirs =
                snapshotPrefix(at: peer.matchIndex, on: peer.id)
                ?? counted(peer.id, at: peer.matchIndex).prefix(at: peer.matchIndex)
            guard let theirs else {
                return fail(
                    "I6",
                    "leader \(status.id) considers entry \(peer.matchIndex) durable on node \(peer.id), whose disk ends at \(mirror.entries.count)"
                )
            }
            if let own = mirrors[status.id]!.prefix(at: peer.matchIndex), own != theirs {
                fail(
                    "I6",
                    "node \(peer.id) and leader \(status.id) have different entries \(peer.matchIndex), which the leader considers equal"
                )
            }
        }
    }

    /// I13: whether these nodes are a majority of each set of voters. The valid configurations are the one that the
    /// node uses, and the one that was in force at this entry.
    func isQuorum(_ holders: [NodeID], of index: LogIndex, by status: NodeStatus) -> Bool {
        let governing = mirrors[holders[0]]!.configurations.last { $0.index <= index }.flatMap { configurations[$0] }
        // A leader may commit entries and change the configuration in the same step.
        let claims =
            [status.configuration, before[status.id]?.configuration] + (status.role == .leader ? [] : [governing])
        return claims.contains { claim in
            claim.map { $0.isDecided { holders.contains($0) } } ?? false
        }
    }

    /// I7: if a node with a fully durable log considers an entry committed, it has that entry.
    func checkHeld(_ status: NodeStatus) {
        let index = status.commitIndex
        guard index > status.snapshot?.last.index ?? 0, status.durableIndex == status.last.index,
            let held = mirrors[status.id]?.prefix(at: index), case let truth = committed[Int(index.rawValue) - 1],
            held != truth.prefix
        else { return }
        fail("I7", "node \(status.id) considers entry \(index) committed, but has a different one than \(truth.id)")
    }

    // MARK: Messages

    /// Checks a request that is sent to `node`.
    func checkClaims(of request: PeerRequest, to node: NodeID) {
        switch request {
        case .vote(let vote): take(messages?.violation(of: vote))
        case .heartbeat(let heartbeat): take(messages?.violation(of: heartbeat, to: node))
        case .append, .snapshot: take(messages?.violation(ofEntriesIn: request, to: node))
        case .timeoutNow, .readIndex, .forward: break
        }
    }

    /// Records a request that has arrived at `node`.
    package func arrived(_ request: PeerRequest, at node: NodeID) {
        switch request {
        case .append(let append): elections?.led(by: append.leader, in: append.term, at: node, now: now())
        case .heartbeat(let heartbeat):
            elections?.led(by: heartbeat.leader, in: heartbeat.term, at: node, now: now(), isHeartbeat: true)
        case .snapshot(let snapshot): elections?.led(by: snapshot.leader, in: snapshot.term, at: node, now: now())
        case .timeoutNow(let order):
            guard leaders[order.term]?.node == order.leader else { return }
            messages?.ordered(node, toCampaignIn: order.term)
        case .vote, .readIndex, .forward: break
        }
    }

    // MARK: Reads

    /// Checks that a leader was allowed to serve a read that had arrived at `time`.
    package func served(by node: NodeID, askedAt time: Int64, _ status: NodeStatus?) {
        let configurations = [status?.configuration, before[node]?.configuration].compactMap { $0 }
        if !configurations.isEmpty, !reads.isConfirmed(by: node, since: time, configurations) {
            fail("I16", "node \(node) served a read without an answer from a quorum after the read had arrived")
        }
    }
}
