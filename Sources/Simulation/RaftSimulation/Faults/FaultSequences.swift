internal import Raft

/// Draws sequences of faults for problems that need several faults in a certain order within moments. Independent
/// faults hardly ever cause them.
struct FaultSequences {
    /// Faults that happen together, `pause` nanoseconds after the previous step.
    struct Step {
        var pause: Int64 = 0
        var faults: [Fault]
        /// The condition to wait for. It is checked `looks` times, `pause` nanoseconds apart.
        var awaited: Awaited?
        var looks = 0

        enum Awaited {
            case successor(of: NodeID)
            case receiver(NodeID)
        }

        /// Whether the step should run now: when its condition holds, or after the last check.
        mutating func isDue(_ nodes: [SimulatedNode]) -> Bool {
            guard let awaited, looks > 0 else { return true }
            let isThere =
                switch awaited {
                case .successor(let id): nodes.contains { $0.id != id && $0.role == .leader }
                case .receiver(let id):
                    nodes.contains {
                        $0.role == .leader
                            && $0.node?.status.peers.contains { $0.id == id && $0.isReceivingSnapshot } == true
                    }
                }
            if isThere { return true }
            looks -= 1
            return false
        }
    }

    private let leader: SimulatedNode
    private let configuration: ClusterConfiguration
    private let ids: [NodeID]
    /// The shortest minimum election timeout in the settings of all nodes. Lease windows may be that long.
    private let shortest: Duration
    /// The shortest minimum election timeout in force, in nanoseconds.
    private let shortestWait: Int64
    /// The longest election timeout, and the maximum time of a message without faults, in nanoseconds.
    private let electionTimeout: Int64
    private let reach: Int64

    /// Returns nil if there is no leader with a vote, or if a membership change is in progress.
    init?(_ nodes: [SimulatedNode], electionTimeout: Int64, reach: Int64) {
        guard let leader = nodes.last(where: { $0.role == .leader }),
            let configuration = leader.node?.status.configuration, !configuration.isJoint,
            configuration.isVoter(leader.id)
        else { return nil }
        self.leader = leader
        self.configuration = configuration
        self.electionTimeout = electionTimeout
        self.reach = reach
        ids = nodes.map(\.id)
        shortest = nodes.map(\.settings.electionTimeout.lowerBound).min() ?? .milliseconds(150)
        shortestWait = (nodes.map(\.timing.electionTimeout.lowerBound).min() ?? shortest).nanoseconds
    }

    private enum Kind {
        case leaseOwed, redirect, cutAtLastStep, comeBack, rotNewest, rotAtInstall, installOverWrites
        case overtakeSnapshot, orderWhileSilent
    }

    /// Draws a sequence, whose first step should run at once. Returns nil if the drawn one does not apply at the
    /// moment.
    ///
    /// - Parameter isChurn: Whether the run has membership changes. Such runs have no damaged files, because the final
    ///   membership must not depend on which nodes have damage.
    func next(withChurn isChurn: Bool, _ random: inout RandomSource) -> [Step]? {
        var kinds: [Kind] = [.leaseOwed]
        if isChurn { kinds += [.redirect, .cutAtLastStep, .comeBack, .orderWhileSilent, .orderWhileSilent] }
        if leader.makesSnapshots {
            kinds += [.installOverWrites, .overtakeSnapshot] + (isChurn ? [] : [.rotNewest, .rotAtInstall])
        }
        return switch kinds[Int(random.next() % UInt64(kinds.count))] {
        case .leaseOwed: leaseOwed(&random)
        case .redirect: redirect(&random)
        case .cutAtLastStep: cutAtLastStep(&random)
        case .comeBack: comeBack(&random)
        case .rotNewest: rotNewest(&random)
        case .rotAtInstall: rotAtInstall(&random)
        case .installOverWrites: installOverWrites(&random)
        case .overtakeSnapshot: overtakeSnapshot(&random)
        case .orderWhileSilent: orderWhileSilent(&random)
        }
    }

    private func draw(_ range: ClosedRange<Int64>, _ random: inout RandomSource) -> Int64 {
        range.lowerBound + Int64(random.next() % UInt64(range.upperBound - range.lowerBound + 1))
    }

    private func chance(_ percent: UInt64, _ random: inout RandomSource) -> Bool { random.next() % 100 < percent }

    /// The other voters in random order.
    private func others(_ random: inout RandomSource) -> [NodeID] {
        var rest = configuration.voters.filter { $0 != leader.id }
        var drawn: [NodeID] = []
        while !rest.isEmpty { drawn.append(rest.remove(at: Int(random.next() % UInt64(rest.count)))) }
        return drawn
    }

    private func ways(between some: some Sequence<NodeID>, and others: [NodeID]) -> [NodePair] {
        some.flatMap { a in others.flatMap { [NodePair(from: a, to: $0), NodePair(from: $0, to: a)] } }.sorted()
    }

    /// Tests that a restarted voter respects the leader's lease (dissertation §6.4.1).
    ///
    /// A leader is separated from the voters that it does not need for a quorum. When these are about to campaign, they
    /// lack votes, and exactly that many of the leader's other voters restart. At the same moment the leader is cut off
    /// from all nodes. A restarted voter must not vote before the lease that it has supported is over.
    ///
    /// Sometimes leases are enabled right before, and the restarted voter does not have that entry yet.
    private func leaseOwed(_ random: inout RandomSource) -> [Step]? {
        let others = others(&random)
        guard others.count > 1 else { return nil }
        let quorum = (others.count + 1) / 2 + 1
        let near = others.prefix(quorum - 1)
        let far = others.dropFirst(quorum - 1)
        let restarted = near.prefix(2 * quorum - others.count - 1)
        let pause = draw(shortestWait * 5 / 8...shortestWait * 5 / 4, &random)
        var steps: [Step] = []
        if restarted.count == 1, configuration.leaseWindow == nil || chance(30, &random) {
            let windows = [shortest, shortest * 3 / 4, nil].filter { $0 != configuration.leaseWindow }
            let window = windows[configuration.leaseWindow == nil ? Int(random.next() % 2) : 0]
            let wait = draw(reach...reach * 4 + 100_000_000, &random)
            steps = [
                Step(faults: [
                    .hangDisk(restarted[0], nanoseconds: wait + pause * 2),
                    .changeMembers(at: leader.id, .allowLeases(window)),
                ]), Step(pause: wait, faults: []),
            ]
        } else {
            steps = [Step(faults: [])]
        }
        steps[steps.count - 1].faults.append(.cut(ways(between: far, and: [leader.id])))
        let crashes: [Fault] = restarted.flatMap { id -> [Fault] in
            [.crash(id, losingPower: chance(50, &random), afterChanges: nil), .start(id)]
        }
        let rest = ids.filter { $0 != leader.id }
        steps.append(Step(pause: pause, faults: [.cut(ways(between: rest, and: [leader.id]))] + crashes))
        steps.append(Step(pause: draw(electionTimeout...electionTimeout * 3, &random), faults: [.cut([])]))
        return steps
    }

    /// Requests a redirection right after a membership change has started. Usually the new voters cannot answer at that
    /// time, so that the change cannot complete first.
    private func redirect(_ random: inout RandomSource) -> [Step]? {
        let members = configuration.members.map(\.id)
        func drawVoters(_ random: inout RandomSource) -> [NodeID] { members.filter { _ in chance(50, &random) } }
        let (new, wish) = (drawVoters(&random), drawVoters(&random))
        guard !new.isEmpty, !wish.isEmpty, new != wish, ![new, wish].contains(configuration.voterSets[0]) else {
            return nil
        }
        let change = Fault.changeMembers(at: leader.id, .replaceVoters(new, keepingOthers: true))
        let redirection = Fault.changeMembers(at: leader.id, .redirect(to: wish))
        let silent = new.filter { $0 != leader.id }.map { NodePair(from: $0, to: leader.id) }
        guard !silent.isEmpty, chance(70, &random) else {
            return [Step(faults: [change]), Step(pause: draw(1_000...reach * 2, &random), faults: [redirection])]
        }
        return [
            Step(faults: [change, .cut(silent)]),
            Step(pause: draw(10_000...reach * 4, &random), faults: [redirection]),
            Step(pause: draw(1_000...electionTimeout / 3, &random), faults: [.cut([])]),
        ]
    }

    /// Damages the newest snapshot of a leader when it is about to be sent, usually while nothing more is applied.
    ///
    /// Another snapshot must replace it, although it ends with the same entry, and no third one may be built.
    private func rotNewest(_ random: inout RandomSource) -> [Step]? {
        let others = ids.filter { $0 != leader.id }
        guard !others.isEmpty else { return nil }
        let shortest = leader.timing.electionTimeout.lowerBound.nanoseconds
        // The header of a snapshot is checked before anything is sent.
        let place = chance(50, &random) ? Int(random.next() % 4) : Int(random.next() % 1000)
        let rot = Fault.rot(
            leader.id, file: SimulatedNode.newestSnapshot, perMille: place, bit: Int(random.next() % 8))
        let silent = chance(70, &random) ? others.map { NodePair(from: $0, to: leader.id) } : []
        return [
            Step(faults: [.cut(silent)]),
            Step(pause: draw(1_000_000...20_000_000, &random), faults: [.snapshot(leader.id)]),
            Step(pause: draw(1_000_000...shortest / 3, &random), faults: [rot, .pushSnapshot(leader.id)]),
            Step(pause: draw(electionTimeout...electionTimeout * 2, &random), faults: [.cut([])]),
        ]
    }

    /// As many members as the cluster can lose crash, or become silent with open connections. Soon after, a membership
    /// change is requested, usually one that leaves fewer of the remaining members. The cluster must still be able to
    /// continue.
    private func orderWhileSilent(_ random: inout RandomSource) -> [Step]? {
        let others = others(&random)
        let learners = configuration.learners
        let spared = others.count - others.count / 2
        let gone = others.dropFirst(spared) + learners.filter { _ in chance(50, &random) }
        guard !gone.isEmpty else { return nil }
        let isSilent = chance(50, &random)
        let silence: [Fault] =
            isSilent
            ? [.cut(ways(between: ids.filter { !gone.contains($0) }, and: Array(gone)))]
            : gone.map { .crash($0, losingPower: chance(30, &random), afterChanges: nil) }
        let present = Array(others.prefix(spared))
        let voters = (configuration.voters + learners).filter { _ in chance(60, &random) }
        var requests = present.flatMap { [MembershipRequest.remove($0), .demote($0)] }
        requests += learners.map { MembershipRequest.promote($0) }
        if !voters.isEmpty { requests.append(.replaceVoters(voters, keepingOthers: true)) }
        guard !requests.isEmpty else { return nil }
        let request = requests[Int(random.next() % UInt64(requests.count))]
        // From the time when no node can have noticed the loss until all have.
        let pause = draw(reach...electionTimeout * 2, &random)
        return [
            Step(faults: silence), Step(pause: pause, faults: [.changeMembers(at: leader.id, request)]),
            Step(pause: draw(electionTimeout * 2...electionTimeout * 4, &random), faults: []),
        ]
    }

    /// Removes a member, which returns with an empty directory while the leader still has a stream to it, in order to
    /// report the removal.
    private func comeBack(_ random: inout RandomSource) -> [Step]? {
        let members = configuration.members.map(\.id).filter { $0 != leader.id }
        guard members.count > 1 else { return nil }
        let gone = members[Int(random.next() % UInt64(members.count))]
        let heartbeat = leader.timing.heartbeatInterval.nanoseconds
        let pause = chance(50, &random) ? heartbeat + reach * 4 : electionTimeout
        return [
            Step(faults: [.changeMembers(at: leader.id, .remove(gone))]),
            Step(pause: draw(reach...max(pause, reach), &random), faults: [.addAnew(gone, at: leader.id)]),
            Step(pause: draw(electionTimeout...electionTimeout * 2, &random), faults: []),
        ]
    }

    /// Sends a snapshot to a follower that was cut off. Before the snapshot is durable there, the log of another
    /// leader, which has purged fewer entries, reaches the follower and passes the snapshot. The state machine has
    /// applied nothing of that log yet.
    private func overtakeSnapshot(_ random: inout RandomSource) -> [Step]? {
        let others = others(&random)
        guard others.count > 1 else { return nil }
        let victim = others[0]
        let hanging = draw(electionTimeout * 2...electionTimeout * 6, &random)
        return [
            Step(faults: [.cut(ways(between: ids.filter { $0 != victim }, and: [victim]))]),
            Step(pause: draw(electionTimeout...electionTimeout * 5, &random), faults: [.snapshot(leader.id)]),
            Step(
                pause: draw(1_000_000...40_000_000, &random),
                faults: [
                    .hangReads(victim, nanoseconds: hanging),
                    .hangMachine(victim, nanoseconds: hanging + draw(1_000_000...electionTimeout, &random)), .cut([]),
                ]),
            Step(
                pause: electionTimeout / 20,
                faults: [.cut(ways(between: ids.filter { $0 != leader.id }, and: [leader.id]))],
                awaited: .receiver(victim), looks: 60),
            Step(pause: draw(electionTimeout * 2...electionTimeout * 4, &random), faults: [.cut([])]),
        ]
    }

    /// Sends a snapshot to a follower that was cut off. The follower crashes before its log starts after the snapshot,
    /// and the snapshot is damaged. At the restart the follower must verify the snapshot before it discards the log.
    private func rotAtInstall(_ random: inout RandomSource) -> [Step]? {
        let others = others(&random)
        guard others.count > 1 else { return nil }
        let victim = others[0]
        let crash = Fault.crashAtInstall(
            victim, perMille: Int(random.next() % 1000), bit: Int(random.next() % 8))
        return [
            Step(faults: [.cut(ways(between: ids.filter { $0 != victim }, and: [victim]))]),
            Step(pause: draw(electionTimeout...electionTimeout * 2, &random), faults: [.snapshot(leader.id)]),
            Step(
                pause: draw(1_000_000...40_000_000, &random), faults: [crash, .pushSnapshot(leader.id), .cut([])]),
            Step(pause: draw(electionTimeout...electionTimeout * 2, &random), faults: []),
        ]
    }

    /// Separates a leader from the others and hangs its disk. When there is a successor, it sends the old leader a
    /// snapshot.
    ///
    /// The snapshot replaces entries that are still being written. When these writes complete, the result must be
    /// ignored.
    private func installOverWrites(_ random: inout RandomSource) -> [Step]? {
        let others = ids.filter { $0 != leader.id }
        guard configuration.voters.count > 2 else { return nil }
        let building = draw(1_000_000...40_000_000, &random)
        let hanging = electionTimeout * 2 + building + draw(500_000_000...electionTimeout * 2 + 1_000_000_000, &random)
        return [
            Step(faults: [
                .cut(ways(between: others, and: [leader.id])), .hangDisk(leader.id, nanoseconds: hanging),
            ]),
            // All are asked, but only the new leader sends a snapshot.
            Step(
                pause: electionTimeout / 20, faults: others.map { .pushSnapshot($0) },
                awaited: .successor(of: leader.id), looks: 60),
            Step(pause: building, faults: [.cut([])]),
            Step(pause: draw(electionTimeout...electionTimeout * 2, &random), faults: []),
        ]
    }

    /// Takes the vote from at least half of the voters, including the leader. When the leader begins the last step of
    /// the change, it and they are separated from the remaining voters.
    ///
    /// No remaining voter has the final entry, and nobody can be elected without the vote of a node that has it. The
    /// nodes that have it must therefore campaign, although they are no voters according to their own logs.
    private func cutAtLastStep(_ random: inout RandomSource) -> [Step]? {
        let others = others(&random)
        guard !others.isEmpty else { return nil }
        let voters = Array(others.prefix(1 + Int(random.next() % UInt64((others.count + 1) / 2))))
        let rest = ids.filter { !voters.contains($0) }
        let change = Fault.changeMembers(at: leader.id, .replaceVoters(voters, keepingOthers: true))
        var steps = [
            Step(faults: [.cutAtEndOfChange(leader.id, ways(between: rest, and: voters)), change]),
            Step(pause: draw(electionTimeout * 2...electionTimeout * 5, &random), faults: [.cut([])]),
        ]
        if chance(50, &random) {
            let crash = Fault.crash(leader.id, losingPower: chance(50, &random), afterChanges: nil)
            steps.insert(
                Step(pause: draw(1_000_000...electionTimeout, &random), faults: [crash, .start(leader.id)]), at: 1)
        }
        return steps
    }
}
