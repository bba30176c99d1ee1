package import Raft

// Faults that last, after the cluster has converged. Those of the main part of a run end too soon to show whether the
// cluster would ever get over them.

extension SimulationProfile {
    /// What becomes slower for good at the end of a run.
    package enum Slowdown: String, Sendable {
        case nothing, network, disks
    }

    /// Draws from a separate random source, so that other runs do not change.
    mutating func drawSlowdown(_ source: RandomSource) {
        var random = source
        guard name.kinds.contains(.slowDisks), name.kinds.contains(.clogs), random.next() % 100 < 8 else { return }
        slowdown = random.next() % 3 == 0 ? .disks : .network
    }
}

extension Simulation {
    func tryPlaces(_ core: [SimulatedNode]) throws(Violation) {
        var random = RandomSource(seed: seed ^ 0x706C_6163)
        if profile.witness != nil { try catchUpUnderLoad(core, &random) }
        if checker.committedConfiguration?.policy.durableZones != 1 { try cutLeaderFromZones(core) }
        if profile.slowdown != .nothing { try slowDown(core, &random) }
    }

    /// Invariant L17: With a witness, writes continue while voters with data are down. These catch up under load.
    private func catchUpUnderLoad(_ core: [SimulatedNode], _ random: inout RandomSource) throws(Violation) {
        guard let voters = checker.committedConfiguration?.voters, let witness = profile.witness,
            voters.contains(witness), voters.allSatisfy({ id in core.contains { $0.id == id } })
        else { return }
        let data = core.filter { voters.contains($0.id) && $0.id != witness }
        let usual = min(voters.count / 2 + 1, data.count)
        let away = Array(data.shuffled(using: &random).prefix(data.count - usual + 1))
        let rest = core.filter { node in !away.contains { $0 === node } }
        guard checker.canServe(rest.map(\.id)), away.count < data.count else { return }
        say("down under load: \(away.map(\.id))")
        for node in away { node.crash(losingPower: random.next() % 2 == 0) }
        workload.resume()
        try commitWrite(among: rest, "L17", "the witness did not stand in for nodes \(away.map(\.id))")
        try run(for: .milliseconds(200 + Int(random.next() % 1500)))
        for node in away { node.start() }
        let deadline = backlogDeadline(core) + timeout * 10
        while data.count(where: { checker.holds($0.id, committed: LogIndex(UInt64(checker.committed.count))) }) < usual
        {
            guard scheduler.now <= deadline else { throw failed("L17", "the voters with data did not catch up") }
            try run(for: .milliseconds(20))
        }
        workload.isActive = false
        // Until every caller has an answer.
        try run(for: .seconds(4))
        try converge(core, "L4", "the logs did not converge after the voters with data had returned")
    }

    /// L13: a leader that loses its way to the other zones does not keep the others from committing.
    private func cutLeaderFromZones(_ core: [SimulatedNode]) throws(Violation) {
        guard let leader = leader(of: core), case let rest = core.filter({ $0 !== leader }),
            checker.canServe(rest.map(\.id))
        else { return }
        let far = rest.filter { $0.settings.zone != leader.settings.zone && !$0.settings.environment.isWitness }.map(
            \.id)
        let previous = network.cut
        say("cut off from \(far): \(leader.id)")
        network.setCut(
            previous.union(far.flatMap { [.init(from: leader.id, to: $0), .init(from: $0, to: leader.id)] }))
        try commitWrite(among: core, "L13", "nodes \(rest.map(\.id)) have enough zones, but nothing is committed")
        network.setCut(previous)
        try converge(core, "L4", "the logs did not converge after the leader had reached the other zones again")
    }

    /// L16: a cluster whose round trips or syncs become longer than its election timeout elects a leader and commits. Timers
    /// that are derived follow.
    private func slowDown(_ core: [SimulatedNode], _ random: inout RandomSource) throws(Violation) {
        guard let leader = leader(of: core) else { return }
        let usual = leader.timing.electionTimeout.lowerBound.nanoseconds
        let isNetwork = profile.slowdown == .network
        // The usual timers allow a round trip of a quarter of the timeout, and a sync of a second.
        let time =
            (isNetwork ? usual : max(usual, leader.settings.electionTimeout.lowerBound.nanoseconds))
            * Int64(5 + random.next() % 25) / 10
        say("\(isNetwork ? "round trips" : "syncs") take \(Fault.text(time)) from now on")
        cluster.majority.isFit = false
        let healthy = network.profile
        if isNetwork {
            network.profile.isOrdered = true
            network.profile.delay = (time / 2)...(time / 2 + time / 20)
        } else {
            for node in core { node.slowDisk(time...(time + time / 10)) }
        }
        leader.crash(losingPower: false)
        leader.start()
        let patience = Duration.nanoseconds(time) * 100
        try commitWrite(among: core, "L16", "nothing is committed since the slowdown", extra: patience)
        let configuration = checker.committedConfiguration
        if isNetwork, configuration?.policy.timing != nil, configuration?.voters.count != 1 {
            let needed = min(.nanoseconds(time * 2), profile.layout.timingBounds.upperBound)
            try wait(until: scheduler.now + patience + timeout * 20, "L16", "the timers are too short for the network")
            {
                [checker] in
                checker.committedConfiguration?.policy.timing?.electionTimeout.lowerBound ?? .zero >= needed
            }
        }
        // Only so that all calls end before they are judged.
        network.profile = healthy
        for node in core { node.heal() }
        try run(for: .nanoseconds(time * 4) + .seconds(4))
        try converge(core, "L4", "the logs did not converge after the slowdown")
    }

    /// Breaks these directions, and heals all others.
    package func breakLinks(_ links: [(from: NodeID, to: NodeID)]) {
        say("broken links: \(links.map { "\($0.from) -> \($0.to)" })")
        network.setCut(Set(links.map { NodePair(from: $0.from, to: $0.to) }))
    }

    /// Proposes one write, and returns its error if it fails within a second.
    package func failure(ofWriteAt node: SimulatedNode, byteCount: Int = 0) throws(Violation) -> RaftError? {
        let outcome = Locked<Result<String?, RaftError>?>(nil)
        let value = "\(workload.calls.count + 1)" + String(repeating: " ", count: byteCount)
        workload.call(.put(value), key: "trial", client: 0, at: node) { result in outcome.withLock { $0 = result } }
        let deadline = scheduler.now + .seconds(1)
        while scheduler.now < deadline, outcome.withLock({ $0 == nil }) { try step() }
        return outcome.withLock { $0?.failure }
    }

    /// Proposes writes to whoever claims to lead, until one of them is acknowledged.
    package func commitWrite(
        among nodes: [SimulatedNode], _ invariant: String, _ what: String, extra: Duration = .zero
    ) throws(Violation) {
        let (deadline, done) = (scheduler.now + timeout * 40 + .seconds(10) + extra, Once())
        while !done.isClaimed {
            guard scheduler.now <= deadline else { throw failed(invariant, what) }
            for node in nodes where node.role == .leader {
                workload.call(.put("\(workload.calls.count + 1)"), key: "trial", client: 0, at: node) { result in
                    if case .success = result { _ = done.claim() }
                }
            }
            try run(for: max(extra / 100, .milliseconds(200)))
        }
    }
}
