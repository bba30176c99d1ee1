/// The program traps at a client's message, or at one from another actor.
struct ProgramTrap: Episode {
    private enum Bug: CaseIterable {
        case everywhere
        case onOneHost
        /// Only a new build has it, which one replica does not run yet.
        case inNewBuild
        /// Only a new build has it, which meets the entry when it replays the log.
        case inReplay
        /// A corrected build arrives while one replica has not seen the entry.
        case correctedMidway
    }

    let world: ServiceWorld
    private let place: ProgramFaults.Trap.Place
    private let sender: String
    private let receiver: String
    private let oldBuild: Int
    private var newBuild: Int { oldBuild + 1 }
    private var correctedBuild: Int { oldBuild + 2 }

    init(world: ServiceWorld) {
        self.world = world
        place = world.pick([.payment, .credit])
        sender = world.pick(SimulatedBank.allAccounts)
        receiver = world.pick(SimulatedBank.allAccounts)
        oldBuild = world.hosts[0].build
    }

    func run() throws {
        try world.pass(milliseconds: 500)
        if world.chance(30) { try passOverWithoutHelp() } else { try correct(world.pick(Bug.allCases)) }
        world.program.trap = nil
    }

    /// Sends the transfers at which the program traps, among correct ones, and returns their numbers.
    private func send(trappingCount: Int, where strikes: @escaping (ServiceHost) -> Bool) -> [Int] {
        let numbers = world.pay(from: sender, Array(repeating: (.plain, receiver), count: trappingCount + 2))
        let trapping = Array(numbers[1...trappingCount])
        for host in world.hosts { host.trapCount = 0 }
        world.program.trap = ProgramFaults.Trap(place: place, transfers: Set(trapping), strikes: strikes)
        return trapping
    }

    /// Invariant L19: A command at which all members trap is skipped without an operator, after at most two traps of
    /// each, and its caller is told. With a corrected program, every member serves again.
    ///
    /// An actor's message waits for the end of the hold.
    private func passOverWithoutHelp() throws {
        world.say("every build traps at a \(place) from \(sender) to \(receiver)")
        let client = world.client
        let numbers = send(trappingCount: world.pick([1, 2])) { _ in true }
        try world.pass(milliseconds: 8000)
        try Audit(world: world, excusesParked: true).drain()
        let trapCounts = world.hosts.map(\.trapCount)
        let parkedCount = world.leader(of: SimulatedBank.group(of: receiver))?.agendaStatus?.parkedMessageCount ?? 0
        let isReported = numbers.allSatisfy { client.refused.contains($0) } || parkedCount >= numbers.count
        guard isReported, trapCounts.allSatisfy({ $0 <= 2 }) else {
            throw Violation(
                invariant: "L19", text: "the hosts have trapped \(trapCounts) times; it is reported: \(isReported)")
        }
        world.program.trap = nil
        if world.chance(50) {
            try RollingRelease(world: world).run()
        } else {
            for host in world.hosts { _ = host.traps?.release(nil) }
        }
        try Audit(world: world).run()
    }

    /// Invariant I48: No member skips a command that any member has applied.
    private func correct(_ bug: Bug) throws {
        world.say("a bug \(bug), at a \(place) from \(sender) to \(receiver)")
        let replicas = try world.voters(of: SimulatedBank.group(of: place == .payment ? sender : receiver))
        let one = world.pick(replicas)
        if bug == .inNewBuild { for host in replicas where host !== one { try deploy(newBuild, on: host) } }
        if bug == .correctedMidway { world.isolate(one) }
        let number = send(trappingCount: 1) { [newBuild, correctedBuild, one = one.id] host in
            switch bug {
            case .everywhere, .correctedMidway: host.build < correctedBuild
            case .onOneHost: host.build < correctedBuild && host.id == one
            case .inNewBuild, .inReplay: host.build == newBuild
            }
        }[0]
        world.load = .low
        if bug == .correctedMidway {
            try world.pass(milliseconds: world.pick([3000, 12_000, 12_000]))
            try deploy(correctedBuild, on: world.pick(replicas))
            try world.pass(milliseconds: world.pick([0, 6000, 6000]))
        }
        if bug == .inReplay {
            world.run(for: .seconds(20)) { world.program.survivors.contains(number) }
            try world.pass(milliseconds: world.pick([0, 300]))
            for host in replicas {
                host.crash(losingPower: world.chance(50))
                host.build = newBuild
            }
        }
        if world.chance(50) { try disturb(replicas) }
        world.healNetwork()
        try world.pass(milliseconds: 10_000)
        for host in world.hosts { try deploy(correctedBuild, on: host) }
        let accounts = try Audit(world: world).run()
        let applied = place == .payment ? accounts[sender]?.sent : accounts[receiver]?.credited
        if world.program.survivors.contains(number), applied?.contains(number) != true {
            throw Violation(invariant: "I48", text: "a replica has applied transfer \(number), and it was passed over")
        }
    }

    private func disturb(_ replicas: [ServiceHost]) throws {
        for _ in 0..<8 {
            try world.pass(milliseconds: world.pick([1, 20, 500, 1500, 3000]))
            if world.chance(15) {
                _ = world.pick(replicas).traps?.release(nil)
            } else if world.chance(15) {
                try deploy(correctedBuild, on: world.pick(replicas))
            } else {
                PassingFaults(world: world).strike()
            }
        }
    }

    /// Asks no permission, as in an emergency.
    private func deploy(_ build: Int, on host: ServiceHost) throws {
        host.crash(losingPower: false)
        host.build = build
        world.say("host \(host.id) gets build \(build)")
        try world.pass(milliseconds: world.pick([0, 400, 3000]))
    }
}
