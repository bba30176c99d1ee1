/// Judges where the groups are by the true state of the machines, which the planner does not see.
final class PlacementChecker {
    private struct Voters {
        let entry: LogIndex
        let ids: [NodeID]
        let members: ClusterConfiguration
    }

    private unowned let world: ServiceWorld
    /// The newest voters of each group.
    private var voters: [Int: Voters] = [:]
    /// When each group last had a leader. A change that shows only after an election may be from before the fault.
    private var ledAt: [Int: Instant] = [:]

    init(_ world: ServiceWorld) { self.world = world }

    /// Invariant H12: Every group that has a majority reaches three healthy voters in the most zones, without a
    /// learner, and every sound host is ready.
    func awaitOrder() throws {
        try world.wait("H12", within: .seconds(900)) {
            world.groups.lazy.compactMap(misplacement).first
                ?? world.soundHosts.lazy.compactMap(Operator(world: world).unreadiness).first
        }
    }

    private func misplacement(of group: Int) -> String? {
        guard let status = world.leader(of: group)?.status, let members = status.configuration else {
            return "group \(group) has no leader"
        }
        // A small disk may be large enough.
        let keepingUp = [status.id] + status.peers.filter { $0.lag == 0 && $0.isReachable }.map(\.id)
        let healthy = members.voters.filter {
            isHealthy($0, in: group, members) || world.host($0).defect == .smallDisk && keepingUp.contains($0)
        }
        let possibleZoneCount = min(Set(world.soundHosts.map(\.zone)).count, SimulatedBank.replicaCount)
        let zoneCount = Set(members.voters.map { world.host($0).zone }).count
        if !members.isJoint, members.learners.isEmpty, healthy == members.voters,
            healthy.count == SimulatedBank.replicaCount, zoneCount >= possibleZoneCount
        {
            return nil
        }
        let zones = world.hosts.map { "\($0.id) in \($0.zone)" }
        return "group \(group) has \(members); healthy are \(healthy), and the hosts are \(zones)"
    }

    /// Whether a host can write, and runs the replica that the leader knows or has just removed.
    private func isHealthy(_ id: NodeID, in group: Int, _ members: ClusterConfiguration) -> Bool {
        let host = world.host(id)
        guard host.defect == nil, host.machine.isAwake, let node = host.node(of: group) else { return false }
        let known = members.member(id)?.incarnation ?? members.removed.last { $0.id == id }?.incarnation
        return node.raft.withStatus { $0.incarnation == known && $0.role != .stopped }
    }

    /// Whether every group keeps its majority without this host, whichever change is under way.
    func isDispensable(_ host: ServiceHost) -> Bool {
        world.groups.allSatisfy { group in
            guard let status = world.leader(of: group)?.status, let members = status.configuration,
                status.configurationID.index <= status.commitIndex
            else { return false }
            return members.voterSets.allSatisfy { voters in
                voters.count { $0 != host.id && isHealthy($0, in: group, members) } > max(voters.count / 2, 1)
            }
        }
    }

    /// Invariant H13: If a group can lose another voter, it still can after a change of its voters. This is not checked
    /// for 20 s after a fault. After a host has joined with a broken link, every group survives the loss of any other
    /// one.
    func watchVoters() {
        for group in world.groups {
            let earlier = voters[group]
            guard let leader = world.leader(of: group) else { continue }
            let lastLook = ledAt.updateValue(world.scheduler.now, forKey: group) ?? .zero
            guard
                leader.raft.withStatus({ $0.configurationID.index > earlier?.entry ?? 0 }),
                let members = leader.status.configuration, let new = members.voterSets.last
            else { continue }
            voters[group] = Voters(entry: leader.status.configurationID.index, ids: new, members: members)
            guard let old = earlier?.ids, old != new, lastLook >= world.calmFrom, world.wires.cuts.isEmpty,
                world.wires.blocked.isEmpty,
                !(old + new).contains(where: { world.host($0).defect == .smallDisk })
            else { continue }
            // A host that has lost its data may already be a learner again, but it was no healthy voter.
            let replaced = old.filter { id in
                guard let before = earlier?.members.member(id)?.incarnation, let now = members.member(id)?.incarnation
                else { return false }
                return before != now
            }
            func spareCount(_ ids: [NodeID], without lost: [NodeID] = []) -> Int {
                ids.count { !lost.contains($0) && isHealthy($0, in: group, members) } - ids.count / 2 - 1
            }
            if spareCount(new) < min(spareCount(old, without: replaced), 1) {
                world.fail(
                    "H13", "group \(group) has gone from the voters \(old) to \(new), and can lose fewer of them")
            }
        }
    }
}
