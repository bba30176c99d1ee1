/// H12: hosts are lost or get bad disks, and replicas fail. The planner must repair that without an operator.
struct LastingDefects: Episode {
    let world: ServiceWorld

    func run() throws {
        world.load = .low
        for _ in 0..<world.pick([1, 3, 6]) {
            try world.pass(milliseconds: world.pick([100, 3000, 8000, 30_000]))
            if world.chance(50) {
                addDefect()
            } else if world.chance(25) {
                try failReplica()
            } else {
                PassingFaults(world: world).strike()
            }
        }
        try PassingFaults(world: world).awaitEnd()
        try world.placement.awaitOrder()
        // The host that is now the planner must still be able to plan.
        addDefect()
        try world.placement.awaitOrder()
        try world.pass(milliseconds: 10_000)
        if let host = world.soundHosts.last(where: world.placement.isDispensable) { try replace(host) }
        for host in world.hosts where host.defect != nil {
            // A small disk may hold a replica that its group needs.
            host.machine.fileSystem.limitCapacity(nil)
            host.machine.hangingStartCount = 0
            host.crash(losingPower: true)
            host.defect = nil
            host.start()
        }
        try world.placement.awaitOrder()
        for host in world.hosts where host.machine.isExcused {
            host.crash(losingPower: false)
            host.machine.isExcused = false
        }
    }

    private func replace(_ host: ServiceHost) throws {
        host.replaceMachine()
        host.start()
        try world.placement.awaitOrder()
    }

    private func addDefect() {
        let sound = world.soundHosts
        // Often the host that plans.
        let host = world.pick([sound[0], world.pick(sound)])
        let defect = world.pick(ServiceHost.Defect.allCases)
        guard sound.count > SimulatedBank.replicaCount, host.machine.isAwake, world.placement.isDispensable(host) else {
            return
        }
        world.noteFault("host \(host.id): \(defect)")
        switch defect {
        case .lost: host.crash(losingPower: true)
        case .hungDisk: host.machine.hangDisk(nanoseconds: 100_000_000_000_000)
        case .smallDisk:
            // A host with a full log says so. One that has room only for that looks sound, and never opens a state.
            let isDeceptive = world.chance(40)
            host.replaceMachine()
            if isDeceptive { host.machine.hangingStartCount = .max }
            host.awaitStart()
            let files = host.machine.fileSystem
            if !isDeceptive { files.limitCapacity(files.byteCount + world.pick([0, 20_000])) }
        }
        host.defect = defect
        host.machine.isExcused = true
    }

    private func failReplica() throws {
        let host = world.pick(world.soundHosts)
        guard world.placement.isDispensable(host) else { return }
        world.noteFault("the decoder fails on host \(host.id)")
        host.machine.isExcused = true
        world.program.failingDecoder = host.id
        world.pay(from: world.pick(SimulatedBank.allAccounts), [(.plain, world.pick(SimulatedBank.allAccounts))])
        try world.pass(milliseconds: 500)
        world.program.failingDecoder = nil
    }
}
