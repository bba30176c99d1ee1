/// Faults that end by themselves. Other episodes mix them in.
struct PassingFaults: Episode {
    private enum Fault: CaseIterable { case kill, powerCut, partition, pause, slowDisk, transfer, move }

    let world: ServiceWorld

    func run() throws {
        for _ in 0..<8 {
            try world.pass(milliseconds: world.pick([20, 300, 1000, 3000]))
            strike()
        }
        try awaitEnd()
    }

    /// Waits until all that ``strike()`` has begun is over.
    func awaitEnd() throws {
        world.load = .low
        try world.pass(milliseconds: 9000)
    }

    /// Returns until when it may keep a leader from committing; nil for a routine event.
    @discardableResult
    func strike() -> Instant? {
        let host = world.pick(world.soundHosts)
        let other = world.pick(world.soundHosts)
        let group = world.pick(world.groups)
        let duration = world.time(upTo: world.pick([1000, 9000]))
        let fault = world.pick(Fault.allCases)
        world.noteFault("\(fault) at host \(host.id), for \(duration / 1_000_000) ms", lasting: duration)
        switch fault {
        case .kill: host.crash(losingPower: false)
        case .powerCut:
            host.crash(losingPower: true)
            host.startsAt = host.startsAt.map { $0 + .nanoseconds(duration) }
        case .partition:
            let others = world.pick([world.hosts, [other]]).filter { $0 !== host }
            let cuts = others.map { Set([host.id, $0.id]) }
            world.wires.cuts.formUnion(cuts)
            world.scheduler.schedule(after: duration) { world.wires.cuts.subtract(cuts) }
        case .pause: if let lifetime = host.machine.lifetime { world.scheduler.pause(lifetime, nanoseconds: duration) }
        case .slowDisk: host.machine.hangDisk(nanoseconds: duration / 2)
        case .transfer:
            world.leader(of: group)?.raft.leadership.transfer { _ in }
            return nil
        case .move:
            if host.node(of: group) != nil, other.node(of: group) == nil {
                Disorder(world: world).move(group, from: host.id, to: other.id)
            }
            return nil
        }
        return world.scheduler.now + .nanoseconds(fault == .kill ? 0 : duration)
    }
}
