/// H12: brings the groups into states that the planner has not made, and then turns it on. Each keeps a majority.
struct Disorder: Episode {
    private enum Step: CaseIterable { case move, addVoter, addLearner, removeVoter, loseDisk, runWithoutDisk }

    let world: ServiceWorld

    func run() throws {
        world.load = .low
        world.setPlanning(false)
        for _ in 0..<world.pick([0, 3, 8]) {
            try take(world.pick(Step.allCases))
            try world.pass(milliseconds: world.pick([6000, 15_000]))
        }
        // The restart in the middle of these moves leaves learners and joint configurations.
        for group in world.groups where world.chance(50) {
            move(group, from: world.pick(try world.voters(of: group)).id, to: world.pick(world.hosts).id)
        }
        try world.pass(milliseconds: world.pick([10, 30, 60, 150, 600]))
        world.setPlanning(true)
        for _ in 0..<world.pick([0, 3]) {
            try world.pass(milliseconds: world.pick([100, 3000]))
            PassingFaults(world: world).strike()
        }
        try PassingFaults(world: world).awaitEnd()
        try world.placement.awaitOrder()
    }

    private func take(_ step: Step) throws {
        let group = world.pick(world.groups)
        let host = world.pick(world.hosts)
        let voter = world.pick(try world.voters(of: group))
        let leader = try world.awaitLeader(of: group).raft
        world.noteFault("\(step), with group \(group), its voter \(voter.id), and host \(host.id)")
        switch step {
        case .move: move(group, from: voter.id, to: host.id)
        case .addVoter: move(group, from: host.id, to: host.id)
        case .addLearner:
            let address = "simulated:\(host.id)"
            let request = MembershipRequest.add(host.id, address: address, promotedWhenReady: world.chance(30))
            let prepared = HostCall { _ in leader.membership.perform(request) { _ in } }
            world.host(leader.status.id).process?.host.prepare(
                world.layout.names[group], on: host.id, at: address, prepared)
        case .removeVoter: leader.membership.perform(.remove(voter.id)) { _ in }
        case .loseDisk:
            guard world.placement.isDispensable(host) else { return }
            host.replaceMachine()
            host.start()
        case .runWithoutDisk:
            guard world.placement.isDispensable(host) else { return }
            // The move would make a learner a voter, whose loss with this disk could cost the majority.
            let groups = try world.groups.filter { try world.voters(of: $0).contains { $0 === host } }
            host.crash(losingPower: true)
            try host.machine.withoutDisk {
                host.awaitStart()
                for group in groups { move(group, from: host.id, to: host.id) }
                try world.pass(milliseconds: 12_000)
                host.crash(losingPower: true)
            }
        }
    }

    func move(_ group: Int, from source: NodeID, to target: NodeID) {
        world.noteFault("an operator moves group \(group) from host \(source) to \(target)")
        world.host(target).process?.host.move(
            world.layout.names[group], from: source, to: target, within: .seconds(5), HostCall { _ in })
    }
}
