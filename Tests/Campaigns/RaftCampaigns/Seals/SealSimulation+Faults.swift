internal import Raft

// The faults and the rollouts that meet a program's mistake.

extension SealSimulation {
    /// Lets callers claim jobs under faults, and then ends all faults.
    func runFaults() throws {
        var outdated: [SimulatedNode] = []
        var build = newestBuild
        if plan.mistake == .changedApply || random.pick([true, false, false]) {
            outdated = world.nodes.shuffled(using: &random)
            build = makeBuild { if plan.mistake == .changedApply { $0.position = ($0.position + 1) % 3 } }
        }
        callers.acceptsHastily = plan.faults.contains(.acceptance) && random.pick([true, false])
        callers.claimShare = random.pick([10, 50, 100])
        for _ in 0..<8 {
            // Most faults follow a claim so closely that its seal is not committed yet.
            let claimCount = callers.claimCount
            try pass(.milliseconds(600)) { callers.claimCount > claimCount }
            try pass(.milliseconds(random.pick([0, 0, 5, 50, 150, 400])))
            if random.pick([true, false]), let node = outdated.popLast() {
                update(node, to: build)
            } else {
                strike(random.pick(plan.faults))
            }
        }
        for node in outdated { update(node, to: build) }
        callers.claimShare = 0
        callers.acceptsHastily = false
        try pass(Self.longestFault + .milliseconds(500))
        try restoreVoters()
    }

    private static let longestFault = Duration.milliseconds(1500)

    func strike(_ fault: SealPlan.Fault) {
        let leader = callers.leader
        let other = random.pick(world.nodes)
        let target = random.pick([leader.flatMap { world.node($0.id) } ?? other, other])
        let time = random.pick([.zero, .milliseconds(200), Self.longestFault])
        world.say("fault: \(fault), at node \(target.id) and for \(time)")
        faultCount += 1
        switch fault {
        case .kill: kill(target, for: time)
        case .blackout: for node in world.nodes { kill(node, for: time) }
        case .restart: restart(target, after: time)
        case .isolation: cut([target], for: time)
        case .partition: cut(world.nodes.filter { _ in random.pick([true, false]) }, for: time)
        case .handover: leader?.node.transferLeadership(to: random.pick([other.id, nil]))
        case .snapshot: target.node?.triggerSnapshot { _ in }
        case .demotion:
            guard let leader, callers.all.count > 2, hasAllVoters else { break }
            setVoters(world.nodes.map(\.id).filter { $0 != leader.id })
        case .resumption: leader?.resumeWrites()
        case .acceptance: if let member = callers.members[target.id], member.isClosed { callers.offer(member) }
        }
        callers.look()
    }

    // MARK: Processes

    func update(_ node: SimulatedNode, to build: JobBuild) {
        world.say("node \(node.id) gets build \(build.number)")
        callers.builds[node.id] = build
        if random.pick([true, true, false]) { restart(node, after: .zero) } else { kill(node, for: .zero) }
    }

    func replaceAll(by build: JobBuild) {
        world.say("all nodes get build \(build.number)")
        for node in world.nodes {
            callers.builds[node.id] = build
            kill(node, for: .zero)
        }
    }

    private func kill(_ node: SimulatedNode, for time: Duration) {
        guard node.isUp else { return }
        if let member = callers.members[node.id] { callers.noteLoss(of: member) }
        end(node, losingPower: random.pick([true, false]), for: time)
    }

    private func restart(_ node: SimulatedNode, after time: Duration) {
        // A start that is cancelled would count as one that has failed.
        guard node.role != .stopped else { return kill(node, for: time) }
        callers.ledger.disturbedAt = now
        let scheduler = world.scheduler
        // The completion runs on the only thread.
        nonisolated(unsafe) let finish = { [self, member = callers.members[node.id]] in
            // A leader that has found no successor stops in its own term, and without a seal.
            let leadership = member.flatMap { callers.ledger.leaderships[$0.node.status.currentTerm] }
            if leadership?.node == node.id { leadership?.lostAt = now }
            end(node, losingPower: false, for: time)
        }
        node.node?.stop { [lifetime = node.lifetime] _ in scheduler.schedule(after: 0, lifetime: lifetime, finish) }
    }

    private func end(_ node: SimulatedNode, losingPower: Bool, for time: Duration) {
        node.crash(losingPower: losingPower)
        callers.look()
        world.scheduler.schedule(after: time.nanoseconds) { if !node.isUp { node.start() } }
    }

    // MARK: Links and voters

    private func cut(_ side: [SimulatedNode], for time: Duration) {
        var pairs: Set<NodePair> = []
        for inner in side.map(\.id) {
            for outer in world.nodes.map(\.id) where !side.contains(where: { $0.id == outer }) {
                pairs.formUnion([NodePair(from: inner, to: outer), NodePair(from: outer, to: inner)])
            }
        }
        world.network.setCut(pairs)
        cutCount += 1
        world.scheduler.schedule(after: time.nanoseconds) { [self, number = cutCount] in
            if number == cutCount { world.network.setCut([]) }
        }
    }

    private var hasAllVoters: Bool {
        let sets = callers.leader?.node.withStatus { $0.configuration?.voterSets }
        return sets?.map(\.count) == [world.nodes.count]
    }

    private func setVoters(_ ids: [NodeID]) {
        callers.leader.flatMap { world.node($0.id) }?.ask(.replaceVoters(ids, keepingOthers: true))
    }

    /// Gives a demoted member its vote back, unless a leader refuses that, as it may for a closed one.
    private func restoreVoters() throws {
        for _ in 0..<5 where !hasAllVoters {
            setVoters(world.nodes.map(\.id))
            try pass(.milliseconds(500))
        }
    }
}
