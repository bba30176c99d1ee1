/// Gives one host after the other a new build, and perhaps a new version or a new machine.
struct RollingRelease: Episode {
    let world: ServiceWorld

    func run() throws {
        let person = Operator(world: world)
        let version = world.hosts[0].version + (world.chance(80) ? 1 : 0)
        // Kubernetes and machine pools wait only for readiness.
        let asksBeforeStopping = world.chance(70)
        let replacesMachines = world.chance(30)
        for host in world.hosts.shuffled(using: &world.random) {
            try world.wait("O2") {
                guard asksBeforeStopping else { return world.hosts.lazy.compactMap(person.unreadiness).first }
                return person.refusal(ofStopping: host).map { "host \(host.id) may never stop: \($0)" }
            }
            try person.stop(host)
            if replacesMachines { host.replaceMachine() }
            host.build += 1
            host.version = version
            host.start()
        }
        // Each group raises its version by itself, once all its members have the new one.
        try world.wait("O2") {
            let behind = world.groups.first { world.leader(of: $0)?.raft.withStatus(\.applicationVersion) != version }
            return behind.map { "group \($0) does not reach version \(version)" }
        }
        try world.pass(milliseconds: 1000)
    }
}
