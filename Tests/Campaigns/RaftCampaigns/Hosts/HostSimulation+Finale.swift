internal import Raft
internal import RaftGroups

// Repairs everything, and checks that the hosts come to order.

extension HostSimulation {
    /// Invariant H6: After all faults are repaired, every change completes, and every group serves on exactly its
    /// hosts. A deleted one stays deleted.
    ///
    /// Invariant H7: After all faults are repaired, all groups rest, the logs are bounded, and leaders keep to their
    /// zones, once the probations there have ended, and off a drained host.
    func finish() throws {
        isStormy = false
        say("no more faults")
        for host in hosts { repair(host) }
        wires.cuts = []
        for host in hosts {
            host.start()
            host.host?.drain(false, within: .seconds(1), HostCall { _ in })
        }
        try wait("H6", pendingChange)
        if let bereft { for plan in plans { plan.repair(bereft) } }
        try wait("H6", pendingChange)
        try wait("H6", misplaced)
        try audit(living)
        try wait("H7", within: .seconds(90) + longestProbation, leaderOutsideItsZone)
        try wait("H7", unsettled)
        let drained = pick(hosts)
        drained.host?.drain(true, within: .seconds(1), HostCall { _ in })
        try wait("H7") {
            drained.groups.first { $0.group.node.status.role == .leader }.map { "a drained host leads \($0.name)" }
        }
        try auditAfterPowerCut()
    }

    /// Ends the faults of a host's disk, and the host itself if one of them may have stopped it.
    func repair(_ host: SimulatedHost) {
        host.fileSystem.clearFaults()
        host.fileSystem.limitCapacity(nil)
        guard host.isExcused || !host.failingGroups.isEmpty || host.isStopping else { return }
        host.crash(losingPower: false)
        host.fileSystem.killProcess()
        host.isExcused = false
    }

    /// What the hosts remember must be on their disks.
    func auditAfterPowerCut() throws {
        for host in hosts { host.crash(losingPower: true) }
        for host in hosts { host.start() }
        for plan in plans where !plan.voters.isEmpty { plan.createAgain() }
        try wait("H6", pendingChange)
        try wait("H6", misplaced)
        try audit(living)
    }

    /// Runs until `problem` returns nil.
    func wait(_ invariant: String, within limit: Duration = .seconds(90), _ problem: () -> String?) throws {
        let end = scheduler.now + limit
        while let text = problem() {
            guard scheduler.now < end else {
                throw Violation(invariant: invariant, text: ([text] + replicaLines).joined(separator: "\n  "))
            }
            try run(for: .milliseconds(500))
        }
    }

    var living: [GroupPlan] { plans.filter { !$0.isDeleted && !$0.voters.isEmpty } }

    func pendingChange() -> String? { plans.compactMap(\.pending).first }

    func misplaced() -> String? {
        for plan in plans {
            let (wanted, found) = (
                plan.isDeleted ? [] : plan.voters.sorted(), hosts.filter { $0.host?.group(plan.name) != nil }
            )
            if found.map(\.id) != wanted {
                return "group \(plan.name) is on the hosts \(found.map(\.id)), not on \(wanted)"
            }
        }
        return nil
    }

    /// Writes to each group, and reads on every replica.
    func audit(_ plans: [GroupPlan]) throws {
        let open = Locked(Set(plans.flatMap { plan in plan.voters.map { "\(plan.name) on host \($0)" } }))
        try wait("H6") {
            for host in hosts {
                for (name, group) in host.groups where open.withLock({ $0.contains("\(name) on host \(host.id)") }) {
                    write(name, group.node) { [unowned self] in
                        read(name, group.node) { _ = open.withLock { $0.remove("\(name) on host \(host.id)") } }
                    }
                }
            }
            return open.withLock { $0.min() }.map { "group \($0) takes no calls" }
        }
    }

    private func unsettled() -> String? {
        for host in hosts {
            if settings.restsIdleGroups, let busy = host.groups.first(where: { !$0.group.node.status.isResting }) {
                return "group \(busy.name) does not rest on host \(host.id)"
            }
            let limit = 2 * max(settings.maximumLogBytes, 2 * (host.host?.status.liveLogBytes ?? 0)) + 100_000
            let size = host.fileSystem.snapshot().filter { $0.key.hasPrefix("/data/log/") }.values.reduce(0) {
                $0 + $1.count
            }
            if size > limit { return "the log of host \(host.id) has \(size) bytes" }
        }
        return leaderOutsideItsZone()
    }

    /// How long the leaders still keep some host on probation.
    private var longestProbation: Duration {
        let ends = hosts.flatMap(\.groups).flatMap(\.group.node.status.peers).compactMap(\.probationEnd)
        return max((ends.max() ?? .zero) - scheduler.now, .zero)
    }

    private func leaderOutsideItsZone() -> String? {
        for host in hosts {
            guard let wanted = settings.leaderZones.first, zone(of: host.id) != wanted else { continue }
            let led = host.groups.filter { $0.group.node.status.role == .leader }
            for (name, group) in led
            where group.node.status.configuration?.voters.contains(where: { zone(of: $0) == wanted }) == true {
                return "host \(host.id) leads group \(name) from outside \(wanted)"
            }
        }
        return nil
    }
}
