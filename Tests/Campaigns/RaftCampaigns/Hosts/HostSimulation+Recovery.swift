internal import Raft
internal import RaftGroups

// Takes the majority from the groups of one host, recovers them there under faults, and lets the old hosts return.

extension HostSimulation {
    /// Invariant H8: A group is recovered only after its majority is lost. The recovery completes despite crashes and
    /// failed writes, and keeps all that the survivor had. Old replicas end when their hosts return, and those hosts
    /// can join again.
    func loseMajorities() throws {
        guard !living.isEmpty else { return }
        let survivor = host(pick(pick(living).voters.sorted()))
        let orphans = living.filter { $0.voters.contains(survivor.id) }.prefix(3).map { (plan: $0, voters: $0.voters) }
        // A recovery may lose what the survivor lacks. Here it lacks nothing, so H1 holds throughout. The time also
        // lets the last restarts of the faults pass.
        try run(for: .seconds(12))
        for (plan, _) in orphans { try expectRefusal(plan.name, at: survivor) }

        let lost = hosts.filter { other in other !== survivor && orphans.contains { $0.voters.contains(other.id) } }
        if pick([true, false]) { try restartSlowly(lost, recovering: orphans[0].plan.name, at: survivor) }
        say("the hosts \(lost.map(\.id)) are lost")
        for other in lost { other.crash(losingPower: pick([true, false])) }
        // A leader keeps these in its log, uncommitted.
        for (name, group) in survivor.groups where orphans.contains(where: { $0.plan.name == name }) {
            write(name, group.node) {}
        }
        try run(for: .seconds(8))
        disturbRecovery(at: survivor)
        for (plan, _) in orphans { plan.recover(on: survivor.id) }
        try run(for: .seconds(2))
        repair(survivor)
        survivor.start()
        try wait("H8", pendingChange)
        try audit(orphans.map(\.plan))

        if pick([true, false]) { interrupt(survivor, losingPower: true) }
        for other in lost { scheduler.schedule(after: time(upTo: pick([10, 5000]))) { other.start() } }
        try wait("H8") { hosts.first { !$0.isAwake }.map { "host \($0.id) does not start" } }
        // Until old hosts reach the survivor, their majority may answer in the group's name. From then on, an operator
        // need not wait for their replicas to end. The status is up to a second old.
        try run(for: .milliseconds(1200))
        try wait("H8") {
            hosts.first { $0.host?.status.unreachableHosts != [] }.map { "host \($0.id) does not reach all others" }
        }
        if pick([true, false]) { try wait("H8", misplaced) }
        for other in lost {
            for (plan, voters) in orphans where voters.contains(other.id) { plan.add(other.id) }
            try wait("H8", pendingChange)
        }
        try auditAfterPowerCut()
    }

    /// Hosts answer before their replicas have started. Their groups are not lost.
    private func restartSlowly(_ others: [SimulatedHost], recovering name: String, at survivor: SimulatedHost) throws {
        say("the hosts \(others.map(\.id)) restart slowly")
        for other in others { other.crash(losingPower: false) }
        try run(for: .seconds(8))
        for other in others {
            other.start()
            other.hangDisk(nanoseconds: 3_000_000_000)
        }
        try run(for: .seconds(1))
        try expectRefusal(name, at: survivor)
        try run(for: .seconds(5))
    }

    private func expectRefusal(_ name: String, at survivor: SimulatedHost) throws {
        let outcome = Locked<Result<Void, RaftError>?>(nil)
        survivor.host?.recover(name, within: .seconds(5), HostCall { result in outcome.withLock { $0 = result } })
        try wait("H8") { outcome.withLock { $0 == nil } ? "the recovery of group \(name) does not end" : nil }
        guard outcome.withLock({ $0?.failure?.code }) != .invalidConfiguration else { return }
        throw Violation(invariant: "H8", text: "group \(name) has its majority, and its recovery was not refused")
    }

    private func disturbRecovery(at survivor: SimulatedHost) {
        survivor.isExcused = true
        switch random.next() % 8 {
        case 0...3: survivor.fileSystem.stop(afterChanges: Int(random.next() % 40))
        case 4: scheduler.schedule(after: time(upTo: 10)) { [self] in interrupt(survivor, losingPower: true) }
        case 5: scheduler.schedule(after: time(upTo: 10)) { survivor.stop() }
        case 6: survivor.fileSystem.failNext(pick([.write, .sync]), at: pick(["/data/log/", "/data/groups/"]))
        default: survivor.fileSystem.limitCapacity(survivor.fileSystem.byteCount)
        }
    }
}
