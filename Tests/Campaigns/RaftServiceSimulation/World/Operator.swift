internal import RaftAdminTool

/// Acts as a script does: it goes on the instant that `raft member may-stop` or `raft health` agrees. It knows only what
/// the hosts report, and uses the rules of those commands.
struct Operator {
    let world: ServiceWorld

    /// What the hosts that answer say to `raft group list`.
    private var lists: [GroupList] {
        world.hosts.filter(\.machine.isAwake).compactMap(\.process).map {
            GroupList(of: $0.host, $0.replicas, after: "")
        }
    }

    var seesTrouble: Bool {
        let lists = lists
        return lists.count < world.hosts.count || lists.showsTrouble
    }

    /// Nil if the host may stop.
    func refusal(ofStopping host: ServiceHost) -> String? { lists.refusal(ofStopping: host.id) }

    /// Stops and starts one of the hosts that may stop, if there is any.
    func restartAnyHost() throws {
        let allowed = world.hosts.filter { refusal(ofStopping: $0) == nil }
        guard !allowed.isEmpty else { return }
        let host = world.pick(allowed)
        try stop(host, isOrderly: world.chance(70))
        host.start()
    }

    /// Does what `raft member copies --all-groups` does.
    func requireCopies(inZones count: Int) throws {
        for group in world.groups {
            try world.wait("O2") {
                let leader = try world.awaitLeader(of: group)
                if leader.status.configuration?.policy.durableZones == count { return nil }
                leader.raft.change(.durableZones(count), ifUnchangedSince: nil, timeout: .seconds(2)) { _ in }
                return "group \(group) does not accept copies in \(count) zones"
            }
        }
    }

    /// Does what `raft held drop divergence` does, and does not wait.
    func resumeWrites() {
        for leader in world.groups.compactMap(world.leader) where leader.raft.withStatus(\.leadsStoppedGroup) {
            leader.raft.resumeWrites(within: .seconds(2)) { _ in }
        }
    }

    /// Nil if the host is ready.
    func unreadiness(of host: ServiceHost) -> String? {
        guard host.machine.isAwake, let status = host.process?.host.status else {
            return "host \(host.id) does not answer"
        }
        var rules = ReadinessRules()
        let readiness = rules.judge(
            .host(problem: status.problem, stalledGroups: status.stalledGroups, lack: status.lack))
        return readiness.ready.map { "host \(host.id) is not ready: \($0)" }
    }

    /// Stops a host.
    ///
    /// Invariant O1: Every group commits without a host that was allowed to stop, also while links are broken in one or
    /// both directions.
    func stop(_ host: ServiceHost, isOrderly: Bool) throws {
        let groups = world.groups.filter { host.node(of: $0)?.status.configuration?.isVoter(host.id) == true }
        try end(host, isOrderly: isOrderly)
        for group in groups {
            try world.wait("O1", within: .seconds(40)) {
                try commits(group)
                    ? nil : "host \(host.id) was allowed to stop, but group \(group) commits nothing without it"
            }
        }
    }

    /// Stops a host, also if some group takes no writes.
    func end(_ host: ServiceHost, isOrderly: Bool) throws {
        world.noteFault("the operator stops host \(host.id)")
        host.startsAt = nil
        if isOrderly { host.stop() } else { host.halt() }
        try world.wait("H4") { host.machine.lifetime == nil ? nil : "host \(host.id) does not stop" }
    }

    func commits(_ group: Int) throws -> Bool {
        let command = try BankGroup.Command(BankAccount.Pay(orders: []), to: SimulatedBank.spareAccount(in: group))
        return try world.commits(command, in: group)
    }

    /// Does what `raft program version` does, and returns whether that succeeds.
    func raiseProgram(to version: UInt32) throws -> Bool {
        guard let versions = programVersions, versions.refusal(ofRaisingTo: version) == nil else { return false }
        for leader in world.groups.compactMap(world.leader) {
            let _: Result<Void, RaftError>? = try world.result { done in
                leader.raft.change(.programVersion(version), ifUnchangedSince: nil, timeout: .seconds(2)) {
                    done($0.map { _ in })
                }
            }
        }
        return programVersions?.hasReached(version) == true
    }

    /// Nil if no replica of some group answers.
    private var programVersions: ProgramVersions? {
        var versions = ProgramVersions()
        for group in world.groups {
            let nodes = world.hosts.filter(\.machine.isAwake).compactMap { $0.node(of: group) }
            guard !nodes.isEmpty else { return nil }
            let answers = nodes.map { node in
                var status = MemberStatus(node.status)
                status.programVersion = node.raft.settings.applicationVersion
                return status
            }
            versions.add(answers)
        }
        return versions
    }
}
