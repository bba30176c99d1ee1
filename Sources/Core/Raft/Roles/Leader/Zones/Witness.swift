// Witnesses: voters that keep the ids of entries but no commands, and never lead.
//
// Why it is safe: a witness votes and acknowledges like any voter, so Raft's majorities still intersect, and nobody who
// lacks a committed entry is elected. The rule here only holds back commits that Raft would allow: a witness stands in only
// for voters with data that are absent or have a slow disk, or still catch up afterwards (``StandIn``). One that is only being
// probed or is behind is waited for.
// So an acknowledged write is on as many disks as without a witness, unless the status says otherwise.
//
// `docs/internals/safety/zones-and-witnesses.md` has the whole argument and the model.

/// Whether a peer is a witness. It gets no commands or state if either the configuration or the peer says so. A peer that has
/// said so remembers it, and never starts as a member with data that lacks them (``NodeState/refusalAsWitness``).
struct WitnessStatus: Sendable {
    /// Whether the configuration says so.
    var isRecorded = false
    /// Whether the peer says so itself.
    var isClaimed = false
    /// Whether the peer has said what it is, in its hello or in an answer to a heartbeat. It gets nothing before.
    var isKnown = false
}

extension Progress {
    /// Whether the peer keeps no data, according to the configuration or to itself.
    var isWitness: Bool { witness.isRecorded || witness.isClaimed }

    /// Whether the peer has said that its disk is full or its release too old.
    var cannotStore: Bool { facts.isFull == true || facts.isIncompatible }
}

extension LeaderRules {
    /// The last entry that a witness may get: one that is committed, or lacks only the answers of witnesses for that.
    ///
    /// With a later one it would refuse its vote to a member that has every acknowledged write, or even to this leader after
    /// a restart.
    func lastForWitness(_ state: borrowing NodeState) -> LogIndex {
        guard let configuration = state.membership.current else { return 0 }
        let copies = DataCopies(configuration, progress, state)
        let last = min(copies.limit, copies.onQuorumWithWitnesses)
        // No number of copies commits an entry of an earlier term (Raft §5.4.2).
        return last >= openingIndex ? last : min(last, state.commitIndex)
    }
}

extension DataCopies {
    /// The last entry that a quorum would hold if the witnesses that answer were told of it.
    ///
    /// A witness stops counting after half the time that makes a voter absent. When a leader stops hearing everybody, their
    /// last answers are up to a heartbeat apart, and the witness must not seem to outlast the others.
    var onQuorumWithWitnesses: LogIndex {
        VoterQuorum(configuration).agreed { id in
            guard let at = position(of: id), progress[at].isWitness, progress[at].stream != nil,
                progress[at].contact.hasAnswered(within: timeout.lowerBound / 2, now: now)
            else { return held(by: id) }
            return durableIndex
        }
    }

    /// The last entry that enough voters with data hold, in each set of voters: as many as make a majority of the set, or
    /// all that commits wait for if those are fewer.
    ///
    /// New voters may turn out to be witnesses only. They are left out, because the leader takes that change back only
    /// after a commit.
    var onVoters: LogIndex {
        configuration.voterSets.compactMap { set -> LogIndex? in
            let data = set.filter(keepsData)
            guard !data.isEmpty else { return nil }
            return Self.highest(data.map(held), reachedBy: neededCount(of: data, in: set))
        }.min() ?? 0
    }

    /// Whether ``onVoters`` would count an entry that only the given members hold.
    func areEnoughVoters(_ isGiven: (NodeID) -> Bool) -> Bool {
        configuration.voterSets.allSatisfy { set in
            let data = set.filter(keepsData)
            return data.isEmpty || data.count(where: isGiven) >= neededCount(of: data, in: set)
        }
    }

    private func neededCount(of data: [NodeID], in set: [NodeID]) -> Int {
        max(1, min(VoterQuorum.majority(of: set.count), data.count(where: isAwaited)))
    }

    /// Whether commits wait for a voter with data, so that no witness stands in for it.
    private func isAwaited(_ id: NodeID) -> Bool {
        guard !needsStandIn(id) else { return false }
        return position(of: id).flatMap { progress[$0].standIn }?.allowsCommits != true
    }

    /// False for a witness, also before the configuration says that it is one.
    func keepsData(_ id: NodeID) -> Bool {
        !configuration.isWitness(id) && position(of: id).map { progress[$0].isWitness } != true
    }

    /// Whether a member has not answered for an election timeout. The time counts from the start of the term at the
    /// earliest: a new leader has had no answer from anybody.
    func isSilent(_ id: NodeID) -> Bool {
        position(of: id).map { now - progress[$0].contact.answeredAt >= timeout.lowerBound } ?? (id != me)
    }

    /// Whether a member is silent, or answers but stores nothing. Its disk may hang, or it may be unable to take a snapshot.
    func isAbsent(_ id: NodeID) -> Bool {
        guard !isSilent(id) else { return true }
        guard let at = position(of: id) else { return false }
        let isUnable = progress[at].cannotStore
        return now - progress[at].presence.advancedAt >= (isUnable ? timeout.lowerBound : longestStall)
    }

    /// Whether a member's writes have taken seconds, unlike this leader's, for as long as makes a stalled member absent. So
    /// a single slow write is waited for.
    func hasSlowDisk(_ id: NodeID) -> Bool {
        guard let at = position(of: id), !progress[at].isWitness, let since = progress[at].presence.slowSince else {
            return false
        }
        return now - since >= longestStall
    }

    /// Whether a witness may stand in for a member. That depends on the member alone, and never on a caller's timeout.
    func needsStandIn(_ id: NodeID) -> Bool { isAbsent(id) || hasSlowDisk(id) }

    private var longestStall: Duration { max(timeout.upperBound * 4, Self.shortestStall) }

    /// Loading a snapshot shows no progress for a while.
    static let shortestStall = Duration.seconds(10)

    /// Which voters with data hold everything through an entry. Nil if no witness votes. While the voters change, it is
    /// about the set with fewer copies.
    ///
    /// A witness may know of later entries, from before a voter returned. It votes for nobody who lacks those.
    func status(through acknowledged: LogIndex) -> CopyStatus? {
        let index = progress.indices.reduce(acknowledged) { index, at in
            progress[at].isWitness ? max(index, progress[at].presence.storedIndex) : index
        }
        return configuration.voterSets.filter { !$0.allSatisfy(keepsData) }.map { set in
            let data = set.filter(keepsData)
            let holders = data.filter { id in
                position(of: id).map { progress[$0].presence.storedIndex >= index } ?? (held(by: id) >= index)
            }
            let others = data.filter { !holders.contains($0) }
            return CopyStatus(
                holders: holders, usualCount: min(VoterQuorum.majority(of: set.count), data.count),
                absent: data.filter(needsStandIn), catchingUp: others.filter { !needsStandIn($0) })
        }.min { $0.holders.count < $1.holders.count }
    }
}
