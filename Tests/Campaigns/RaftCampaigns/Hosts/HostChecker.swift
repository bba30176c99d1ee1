package import Raft
internal import RaftGroups

/// Checks simulated hosts from outside: what they apply, what they acknowledge, who leads and who rests.
package final class HostChecker {
    private struct Truth {
        /// The command and the state's hash at each count.
        var applied: [(command: UInt64, hash: UInt64)] = []
        var acknowledgedCount = 0
        /// By whether the group was recovered, because its old replicas may go on counting terms.
        var leaders: [Bool: [Term: NodeID]] = [:]
    }
    private struct Place: Hashable {
        let group: String
        let host: NodeID
    }

    package private(set) var violation: Violation?
    package private(set) var highestTerm = Term(0)
    private var groups: [String: Truth] = [:]
    /// The disk on which each replica has run.
    private var disks: [Incarnation: Int] = [:]
    /// Since when a replica has rested without a leader that it can hear.
    private var orphans: [Place: Instant] = [:]

    package init() {}

    func fail(_ invariant: String, _ text: String) {
        violation = violation ?? Violation(invariant: invariant, text: text)
    }

    var appliedCount: Int { groups.values.reduce(0) { $0 + $1.applied.count } }
    func acknowledgedCount(of group: String) -> Int { groups[group]?.acknowledgedCount ?? 0 }

    /// Invariant H1: The replicas of a group apply the same commands, and a read sees every acknowledged one.
    func applied(_ command: UInt64, _ count: Int, _ hash: UInt64, in group: String, on host: NodeID) {
        let knownCount = groups[group]?.applied.count ?? 0
        if count == knownCount + 1 { return groups[group, default: Truth()].applied.append((command, hash)) }
        guard count > knownCount || groups[group]?.applied[count - 1].hash != hash else { return }
        fail("H1", "host \(host) has applied \(command) as command \(count) of group \(group), unlike another host")
    }

    func acknowledged(_ command: UInt64, as count: Int, in group: String) {
        guard count <= groups[group]?.applied.count ?? 0, groups[group]?.applied[count - 1].command == command else {
            return fail("H1", "\(command) was acknowledged as command \(count) of group \(group), which is another one")
        }
        if count > acknowledgedCount(of: group) { groups[group]?.acknowledgedCount = count }
    }

    /// - Parameter least: how many commands were acknowledged before the read began.
    func read(_ count: Int, _ hash: UInt64, least: Int, in group: String, on host: NodeID) {
        let known = groups[group]?.applied ?? []
        guard count < least || count > known.count || count > 0 && known[count - 1].hash != hash else { return }
        fail(
            "H1",
            "a read of group \(group) on host \(host) saw a state after \(count) commands; \(least) were acknowledged")
    }

    /// S1: no replica is closed, and no writes stop.
    package func checkCorrectProgram<Machine, World>(on hosts: [SimulatedMachine<Machine, World>]) {
        for host in hosts {
            for (name, group) in host.groups {
                let gate = group.node.gate
                guard let trouble = gate.isOutvoted ? gate.reason : group.node.withStatus(\.writeStop) else { continue }
                fail("S1", "group \(name) on host \(host.id) runs a correct program, but \(trouble)")
            }
        }
    }

    /// Looks at all replicas.
    ///
    /// Invariant H2: A group has at most one leader in a term.
    ///
    /// Invariant H3: A host that has lost its disk never runs an earlier replica again.
    ///
    /// Invariant H4: A host always starts from its disk, and no replica stops without a fault.
    ///
    /// Invariant H5: No follower rests for two election timeouts without a leader that it can hear.
    package func look<Machine, World>(at hosts: [SimulatedMachine<Machine, World>], in world: World) {
        var found: [Place: Instant] = [:]
        for host in hosts {
            for (name, group) in host.groups {
                if disks.updateValue(host.diskNumber, forKey: group.incarnation) ?? host.diskNumber != host.diskNumber {
                    fail("H3", "host \(host.id) has lost its disk, and runs its earlier replica of group \(name) again")
                }
                let (role, term, leader, isResting, reason) = group.node.withStatus {
                    ($0.role, $0.currentTerm, $0.leader?.id, $0.isResting, $0.stopReason)
                }
                highestTerm = max(highestTerm, term)
                if let reason, !host.isExcused, !host.failingGroups.contains(name) {
                    fail("H4", "group \(name) has stopped on host \(host.id): \(reason)")
                }
                let isRecovered = group.node.withStatus { $0.configuration?.ancestors.isEmpty == false }
                if role == .leader,
                    let other = groups[name, default: Truth()].leaders[isRecovered, default: [:]].updateValue(
                        host.id, forKey: term),
                    other != host.id
                {
                    fail("H2", "group \(name) has the leaders \(other) and \(host.id) in term \(term)")
                }
                guard isResting, role != .leader, host.isAwake,
                    !hosts.contains(where: { $0.id == leader && $0.isHeard(leading: name, by: host.id) })
                else {
                    continue
                }
                let place = Place(group: name, host: host.id)
                found[place] = orphans[place] ?? world.scheduler.now
                if let since = orphans[place],
                    world.scheduler.now - since > world.template.electionTimeout.upperBound * 2
                {
                    fail("H5", "group \(name) rests on host \(host.id) without a leader")
                }
            }
        }
        orphans = found
    }
}
