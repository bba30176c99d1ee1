/// Runs a bank of actors on three to seven hosts, with the code that ships. The same seed gives the same run.
///
/// Clients' batches, keys, timers, effects, delivery between actors and the planner work all the time. A run is a series of
/// random episodes on top of that, such as a trap, a restore or a rolling release. After each one, a ledger that knows only
/// what the clients have ordered judges all accounts. docs/internals/invariants.md lists the checks.
package struct ServiceSimulation {
    /// What happens to a correct program in production.
    private static var ofOperations: [any Episode.Type] {
        [
            PassingFaults.self, RollingRelease.self, RepeatedKills.self, RepeatedKills.self, LackOfMemory.self,
            FillingDisks.self, OperatorsHold.self, HeldRelease.self,
            ChangedZone.self, JoinBehindBrokenLink.self, ReturningHost.self, DamagedDirectory.self,
        ]
    }

    private let world: ServiceWorld
    private let focus: RunKind

    /// - Parameter focus: limits the episodes, so that a search reaches their rare cases sooner.
    package init(seed: UInt64, focus: RunKind = .service, onLine: (@Sendable (String) -> Void)? = nil) throws {
        self.focus = focus
        world = try ServiceWorld(
            seed: seed, hostCounts: focus == .placement ? [4, 5] : [3, 3, 4, 5, 5, 6, 7], onLine: onLine)
    }

    /// - Throws: a `Violation`.
    package func run() throws -> SimulationReport { try run(drawEpisodes()) }

    func run(_ episodes: [any Episode.Type]) throws -> SimulationReport {
        defer { world.end() }
        if focus == .links { world.hostsRelayCalls = world.seed % 2 == 1 }
        try SimulatedBank.$world.withValue(world) {
            try begin()
            for episode in episodes {
                try world.placement.awaitOrder()
                world.say("episode: \(episode)")
                world.load = .usual
                world.calls.mishaps = world.pick([0, 3, 10])
                // An earlier bug may have left holds.
                let isCorrect =
                    Self.ofOperations.contains { $0 == episode }
                    && !world.hosts.contains { $0.traps?.hasQuarantines == true }
                try episode.init(world: world).run()
                if isCorrect { try FullService(world: world).check() }
                try Audit(world: world).run()
                try FullService(world: world).checkReports()
            }
            if focus == .operations, world.chance(30) { try DivergentAccounts(world: world).run() }
        }
        let count = world.ledger.transfers.count(where: \.isAcknowledged)
        return SimulationReport(
            events: world.scheduler.eventCount, virtualTime: world.scheduler.now, acknowledged: count, reads: 0,
            unknown: world.ledger.transfers.count - count, committed: count, faults: world.faultCount,
            highestTerm: world.checker.highestTerm, marks: MarkSet(), trace: world.random.next())
    }

    private func drawEpisodes() -> [any Episode.Type] {
        let ofMessages: [any Episode.Type] = [PassingFaults.self, RollingRelease.self, Restore.self, GroupOutage.self]
        let ofMistakes: [any Episode.Type] = [
            CommonBug.self, StateSplit.self, TrapDuringRepair.self, UnhandledMessages.self, FaultyMigration.self,
            ReleaseSlip.self, ReleaseSlip.self, UnstableEffects.self,
        ]
        // A recovery is last, because its gaps stay reported, and would excuse later faults.
        let last: [any Episode.Type] = world.chance(60) ? [Recovery.self] : []
        switch focus {
        case .placement: return [Disorder.self, LastingDefects.self]
        case .traps: return [ProgramTrap.self, ProgramTrap.self, ProgramTrap.self]
        case .links: return [BrokenLinks.self, BrokenLinks.self, RollingRelease.self]
        case .mistakes: return (0..<3).map { _ in world.pick(ofMistakes) }
        case .divergence: return [world.pick([StateSplit.self, StateSplit.self, TrapDuringRepair.self])]
        case .operations: return (0..<3).map { _ in world.pick(Self.ofOperations) }
        case .restores: return [RepeatedRestore.self]
        case .messages: return [world.pick(ofMessages), Restore.self] + last
        default:
            let all =
                ofMessages + ofMistakes + Self.ofOperations + [
                    ProgramTrap.self, ProgramTrap.self, BrokenLinks.self, Disorder.self, LastingDefects.self,
                    BrokenBatches.self,
                ]
            return (0..<4).map { _ in world.pick(all) } + last
        }
    }

    /// Begins the service on some of the hosts, and then adds the others.
    private func begin() throws {
        let beginsWithLastRelease = world.chance(25)
        let isBornHeld = !beginsWithLastRelease && world.chance(30)
        for host in world.hosts {
            host.holdsVersion = beginsWithLastRelease || isBornHeld
            if beginsWithLastRelease { host.clusterVersion = .lowest }
        }
        let first = world.hosts.prefix(world.pick([1, 2, 3, 3, 7, 7]))
        for host in first {
            host.machine.strangers = Set(world.hosts.dropFirst(first.count).map(\.id))
            host.start()
        }
        for group in world.groups { _ = try world.awaitLeader(of: group) }
        world.load = .low
        for host in world.hosts {
            host.machine.strangers = []
            host.start()
        }
        if beginsWithLastRelease { try releaseClusterVersion() }
        try world.wait(isBornHeld ? "R2" : "O2") {
            let behind = world.groups.first { world.leader(of: $0)?.status.clusterVersion != .newest }
            return behind.map { "group \($0) does not reach the newest cluster version" }
        }
        try Audit(world: world).drain()
        world.program.firstUnorderedTransfer = world.ledger.transfers.count
        world.load = .low
    }

    /// The groups change to the rules of the newest cluster version one by one, while messages are under way.
    private func releaseClusterVersion() throws {
        try world.pass(milliseconds: 3000)
        world.load = .usual
        for host in world.hosts {
            try world.pass(milliseconds: world.pick([500, 3000]))
            host.holdsVersion = false
            host.clusterVersion = .newest
            host.crash(losingPower: false)
        }
    }
}

/// Something that happens to the service. It begins with all groups in order, and ends with all hosts sound.
protocol Episode {
    init(world: ServiceWorld)
    func run() throws
}
