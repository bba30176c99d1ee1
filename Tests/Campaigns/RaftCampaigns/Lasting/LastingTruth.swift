internal import Raft

/// What the faults of a run mean for each voter as a leader. It follows from the plan, and from nothing that a node says.
struct LastingTruth {
    let members: ClusterConfiguration
    let faults: [LastingFault]
    /// The voters that are near a quorum on a sound network.
    let near: [NodeID]
    /// The zone from which most writes come, if there is one.
    var busyZone: String?

    private var dataVoters: [NodeID] { members.voters.filter { !members.isWitness($0) } }

    /// The voters that may lead, and whose disks and links are sound all the time.
    var soundVoters: [NodeID] {
        dataVoters.filter { id in
            members.preference(of: id) != .never && !isSlow(id) && reached(by: id, during: faults) == members.voters
        }
    }

    /// The voters that may lose the leadership through a fault.
    ///
    /// A narrow link shows only to a leader, so any voter with one may take another for better connected.
    var exposedVoters: [NodeID] {
        dataVoters.filter { id in
            let hasNarrowLink = faults.contains { fault in
                guard case .narrow = fault.kind else { return false }
                return reached(by: id, during: [fault]) != members.voters
            }
            return hasNarrowLink || !isAmongBest(id)
        }
    }

    /// The voters with which the leadership can rest, because they can always commit and nobody ever reaches more.
    ///
    /// Two faults can force elections in turn. These need not find a voter that must never lead, nor one that lacks
    /// entries of which a witness knows.
    var stableVoters: [NodeID] {
        guard faults.count > 1 else { return dataVoters.filter(isAmongBest) }
        guard dataVoters == members.voters else { return soundVoters }
        return dataVoters.filter { isAmongBest($0) && members.preference(of: $0) != .never }
    }

    func isCutForGood(_ id: NodeID) -> Bool {
        faults.contains { fault in
            guard case .cut = fault.kind, fault.course == .forGood else { return false }
            return reached(by: id, during: [fault]) != members.voters
        }
    }

    /// Whether a write at this member needs no faulty link to the leader, and no slow disk.
    func canBeQuick(at id: NodeID, leader: NodeID) -> Bool {
        let quick = members.voters.filter { !isSlow($0) }
        let usualCopyCount = min(members.voters.count / 2 + 1, dataVoters.count)
        return quick.contains(id) && reached(by: leader, during: faults).contains(id) && canCommit(with: quick)
            && quick.count(where: dataVoters.contains) >= usualCopyCount
    }

    /// Whether `successor` might get the leadership from `leader` without any fault.
    func mayOutrank(_ successor: NodeID, _ leader: NodeID) -> Bool {
        let theirs = members.preference(of: successor)
        let own = members.preference(of: leader)
        guard theirs == own else { return theirs == .preferred || own == .never }
        return !near.contains(leader) || members.zone(of: successor) == busyZone
    }

    private func isSlow(_ id: NodeID) -> Bool { faults.contains { $0.slowNode == id } }

    /// The voter itself, and those to which both directions are sound.
    private func reached(by id: NodeID, during active: [LastingFault]) -> [NodeID] {
        members.voters.filter { other in
            let link = [NodePair(from: id, to: other), NodePair(from: other, to: id)]
            return active.allSatisfy { $0.directions.isDisjoint(with: link) }
        }
    }

    private func canCommit(with voters: [NodeID]) -> Bool {
        let zones = Set(voters.filter(dataVoters.contains).map(members.zone(of:)))
        return voters.count * 2 > members.voters.count && zones.count >= members.policy.durableZones
    }

    /// Whether a voter has a sound disk, can commit and reaches as many as any other, whichever faults are active.
    private func isAmongBest(_ id: NodeID) -> Bool {
        let combinations = faults.reduce([[LastingFault]()]) { found, fault in found + found.map { $0 + [fault] } }
        return !isSlow(id)
            && combinations.allSatisfy { active in
                let own = reached(by: id, during: active)
                return canCommit(with: own)
                    && dataVoters.allSatisfy { reached(by: $0, during: active).count <= own.count }
            }
    }
}
