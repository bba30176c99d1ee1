/// Gives one host after the other a new build, and perhaps a new version or a new machine.
struct RollingRelease: Episode {
    struct Plan {
        let version: UInt32
        /// Nil to draw it.
        var holdsVersion: Bool?
        /// Gives a stopped host the rest of the new build.
        var change: (ServiceHost) -> Void = { _ in }
        var afterStart: (ServiceHost) throws -> Void = { _ in }
    }

    let world: ServiceWorld

    func run() throws { try run(to: world.hosts[0].version + (world.chance(80) ? 1 : 0)) }

    func run(to version: UInt32) throws { try run(Plan(version: version)) }

    /// Invariant O2: A rolling release ends, and every group reaches its version.
    func run(_ plan: Plan) throws {
        let version = plan.version
        let person = Operator(world: world)
        let holdsVersion = version > world.hosts[0].version && plan.holdsVersion ?? world.chance(50)
        // Kubernetes and machine pools wait only for readiness.
        let asksBeforeStopping = world.chance(70)
        let replacesMachines = world.chance(30)
        if version > world.hosts[0].version, world.chance(50) {
            world.program.versionsWithNewReply.insert(version)
        }
        for host in world.hosts.shuffled(using: &world.random) {
            try world.wait("O2") {
                guard asksBeforeStopping else { return world.hosts.lazy.compactMap(person.unreadiness).first }
                return person.refusal(ofStopping: host).map { "host \(host.id) may never stop: \($0)" }
            }
            if holdsVersion { try raiseTooEarly(to: version, before: host) }
            try person.stop(host, isOrderly: world.chance(70))
            if replacesMachines { host.replaceMachine() }
            host.build += 1
            host.version = version
            host.holdsVersion = holdsVersion
            plan.change(host)
            host.start()
            try plan.afterStart(host)
        }
        if holdsVersion {
            try world.pass(milliseconds: world.pick([0, 8000]))
            try world.wait("O2") { try person.raiseProgram(to: version) ? nil : "version \(version) cannot be raised" }
        }
        // Otherwise each group raises its version by itself, once all hosts have the new one.
        try world.wait("O2") {
            let behind = world.groups.first { world.leader(of: $0)?.raft.withStatus(\.applicationVersion) != version }
            return behind.map { "group \($0) does not reach version \(version)" }
        }
        try world.pass(milliseconds: 1000)
    }

    /// Checks that the way back stays open.
    ///
    /// Invariant E6: `raft program version` raises no group while a voter runs the earlier release.
    private func raiseTooEarly(to version: UInt32, before host: ServiceHost) throws {
        guard try world.groups.contains(where: { try world.voters(of: $0).contains { $0 === host } }) else { return }
        let hasSucceeded = try Operator(world: world).raiseProgram(to: version)
        let hasRaised = world.groups.contains { world.leader(of: $0)?.status.applicationVersion == version }
        guard !hasSucceeded, !hasRaised else {
            throw Violation(invariant: "E6", text: "version \(version) is in use before host \(host.id) runs it")
        }
    }
}
