/// R1: a release adds a message without raising `version`, adds a field without `requiredVersion`, or reverts a message.
struct ReleaseSlip: Episode {
    let world: ServiceWorld

    func run() throws {
        let features = world.hosts[0].features
        try run(changing: features.contains(.note) ? .coupon : world.pick([.coupon, .note]))
    }

    /// Adds the feature, or reverts it if the hosts have it.
    func run(changing feature: Kiosk.Feature) throws {
        let isReverted = world.hosts[0].features.contains(feature)
        let forgetsVersion = world.chance(feature == .coupon && !isReverted ? 80 : 30)
        var relayed: [Int] = []
        world.say(
            "the release \(isReverted ? "reverts" : "adds") \(feature)\(forgetsVersion ? " in the same version" : "")")
        world.releases.beginRelease()
        var release = RollingRelease.Plan(version: world.hosts[0].version + (forgetsVersion ? 0 : 1))
        release.change = { $0.features.formSymmetricDifference([feature]) }
        release.afterStart = { host in
            guard world.hosts.contains(where: { $0.features != host.features }) else { return }
            try awaitGateway(of: host)
            if world.chance(30) {
                // It has forgotten what the others run.
                host.crash(losingPower: false)
                try awaitGateway(of: host)
            }
            try expectRefusal(of: feature, at: host)
            try expectRefusal(of: feature, at: world.pick(world.hosts))
            relayed.append(try relay(feature))
        }
        try RollingRelease(world: world).run(release)

        if !isReverted { try expectAcceptance(of: feature) }
        try Audit(world: world).drain()
        try world.wait("R1") {
            let kiosks = try world.groups.map { try KioskClient(world: world).state(in: $0) }
            let ended = kiosks.flatMap { (isReverted ? $0?.returned : $0?.applied) ?? [] }
            let wrong = relayed.first { number in ended.count { $0 == number } != 1 }
            return wrong.map { "message \($0) between actors is not \(isReverted ? "returned" : "applied") once" }
        }
    }

    private func awaitGateway(of host: ServiceHost) throws {
        try world.wait("O2") { host.gateway == nil ? "host \(host.id) does not start" : nil }
    }

    /// Calls as that host does for an HTTP client, until the answer is not one of a passing fault.
    private func expectRefusal(of feature: Kiosk.Feature, at host: ServiceHost) throws {
        let group = world.pick(world.groups)
        try world.wait("R1") {
            guard let gateway = host.gateway, let tasks = host.platform?.tasks else { return "host \(host.id) is down" }
            let number = world.releases.drawNumber()
            let result: Result<Void, any Error>? = try world.result { done in
                tasks.start {
                    do { done(.success(try await Self.send(number, feature, in: group, by: gateway))) } catch {
                        done(.failure(error))
                    }
                }
            }
            guard let result else { return "host \(host.id) does not answer" }
            let error = result.failure as? RaftClientError
            if error?.reason == .node(.unsupportedByMembers) { return nil }
            let text = "host \(host.id) answers a message with \(feature) with \(result)"
            guard let error, error.code != .refused else { throw Violation(invariant: "R1", text: text) }
            return text
        }
    }

    private func expectAcceptance(of feature: Kiosk.Feature) throws {
        let group = world.pick(world.groups)
        let number = world.releases.drawNumber()
        try KioskClient(world: world).insist(in: group) { try await Self.send(number, feature, in: group, by: $0) }
    }

    /// Returns the number of the message between actors.
    private func relay(_ feature: Kiosk.Feature) throws -> Int {
        let group = world.pick(world.groups)
        let relay = Kiosk.Relay(
            number: world.releases.drawNumber(), feature: feature, receiver: world.pick(Kiosk.ids),
            usesTimer: world.chance(50))
        try KioskClient(world: world).send(relay, number: relay.number, in: group)
        return relay.number
    }

    private static func send(_ number: Int, _ feature: Kiosk.Feature, in group: Int, by client: BankClient.Client)
        async throws
    {
        let kiosk = client.actor(Kiosk.self, Kiosk.ids[group])
        switch feature {
        case .coupon: try await kiosk.send(Kiosk.Coupon(number: number))
        case .note: try await kiosk.send(Kiosk.Tip(number: number, note: "thanks"))
        }
    }
}
