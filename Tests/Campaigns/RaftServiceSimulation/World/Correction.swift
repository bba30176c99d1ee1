/// The ways on after raffles have diverged: an operator's commands, and a corrected release.
struct Correction {
    /// Longer than the longest pause between two repairs of a replica.
    private static let patience = Duration.seconds(900)

    let world: ServiceWorld
    let ledger: DrawLedger

    /// Nil if the group has no leader.
    private func closedVoters(of group: Int) -> (closed: [ServiceHost.Node], areAll: Bool)? {
        guard let status = world.leader(of: group)?.status, let voters = status.configuration?.voters else {
            return nil
        }
        let nodes = voters.compactMap { world.host($0).node(of: group) }
        let closed = nodes.filter(\.raft.gate.isOutvoted)
        // One that is behind the log of a closed leader cannot find out whether it matches.
        let strandedCount = nodes.count { !$0.raft.gate.isOutvoted && $0.status.last.index < status.purged }
        return (closed, closed.count + strandedCount == voters.count)
    }

    /// Waits until each group serves reads, or has no voter that matches. The ledger then judges the states.
    func checkReplies() throws {
        for group in world.groups {
            try world.wait("E4", within: Self.patience) {
                if closedVoters(of: group)?.areAll == true {
                    world.say("no voter of group \(group) matches")
                    ledger.giveUp(group)
                    return nil
                }
                guard let leader = world.leader(of: group),
                    let state = try Audit(world: world).state(of: group, on: world.host(leader.status.id))
                else { return "group \(group) serves no read, although a voter may match" }
                try ledger.check(state, of: group)
                return nil
            }
        }
    }

    /// Does what the status advises, until every group takes writes.
    func operate() throws {
        for group in world.groups {
            try world.wait("E4", within: Self.patience) {
                if let voters = closedVoters(of: group), voters.areAll {
                    ledger.giveUp(group)
                    let node = world.pick(voters.closed).raft
                    let _: Result<Void, RaftError>? = try world.result { node.acceptState(within: .seconds(5), $0) }
                } else if let leader = world.leader(of: group), leader.status.writeStop != nil {
                    let node = leader.raft
                    let _: Result<Void, RaftError>? = try world.result { node.resumeWrites(within: .seconds(5), $0) }
                }
                return try Operator(world: world).commits(group) ? nil : "the operator cannot revive group \(group)"
            }
        }
    }

    /// Invariant E4: After actors have depended on a clock or on the build, a corrected release with `acceptsChangedReplay`
    /// brings every group back to one state without an operator, also if an entry has trapped during a repair. An operator can
    /// bring the writes back with the same build.
    func release() throws {
        let person = Operator(world: world)
        world.say("build \(ledger.correctedBuild) corrects the raffles")
        for host in world.hosts.shuffled(using: &world.random) {
            try world.wait("E4", within: Self.patience) {
                person.refusal(ofStopping: host).map { "host \(host.id) may never stop: \($0)" }
            }
            try person.end(host, isOrderly: true)
            host.build = ledger.correctedBuild
            host.acceptsChangedReplay = true
            host.awaitStart()
        }
        try awaitOneState()
        try Audit(world: world).drain()
        try checkReplies()
        for host in world.hosts { host.acceptsChangedReplay = false }
    }

    /// The reads also wake a resting group, which is compared only then.
    private func awaitOneState() throws {
        try world.wait("E4", within: Self.patience) {
            try world.pass(milliseconds: 3000)
            for group in world.groups {
                if let stop = world.leader(of: group)?.status.writeStop { return "in group \(group), \(stop)" }
                guard let replicas = try RaffleClient(world: world).replicas(of: group) else {
                    let reasons = world.hosts.compactMap { $0.node(of: group)?.raft.gate.reason }
                    return "a voter of group \(group) serves no read: \(reasons)"
                }
                if replicas.contains(where: { $0 != replicas[0] }) { return "the raffles of group \(group) differ" }
            }
            return nil
        }
    }
}
