/// Invariant R2: Holding a version is harmless. A service that begins with a held version has the newest cluster version,
/// and an effect is given up at every step of a rollout if the `requiredVersion` of its limit is in use.
struct HeldRelease: Episode {
    let world: ServiceWorld

    func run() throws {
        var release = RollingRelease.Plan(version: world.hosts[0].version + 1)
        release.holdsVersion = true
        release.afterStart = { _ in try expectGivingUp(in: world.pick(world.groups)) }
        try RollingRelease(world: world).run(release)
    }

    private func expectGivingUp(in group: Int) throws {
        let client = KioskClient(world: world)
        let number = world.releases.drawNumber()
        try client.send(Kiosk.Restock(number: number), number: number, in: group)
        try world.wait("R2", within: .seconds(60)) {
            if try client.state(in: group)?.givenUp.contains(number) == true { return nil }
            return "an effect is not given up after \(world.releases.attemptCounts[number] ?? 0) attempts"
        }
    }
}
