/// An operator corrects the zone of a host, and then goes on with maintenance.
struct ChangedZone: Episode {
    let world: ServiceWorld

    func run() throws {
        world.load = .low
        let person = Operator(world: world)
        let host = world.pick(world.hosts)
        let zone = "zone-\(world.random.next() % 4)"
        let keepsTwoZones = Set(world.hosts.map { $0 === host ? zone : $0.zone }).count > 1
        let hasTwoZones = try world.groups.allSatisfy { group in
            guard let members = try world.awaitLeader(of: group).status.configuration else { return false }
            return Set(members.voters.compactMap(members.zone)).count > 1
        }
        let needsCopies = hasTwoZones && keepsTwoZones
        // A group whose voters are then in one zone commits nothing, until the operator lowers the copies.
        let leavesOneZone = try world.groups.contains { group in
            let voters = try world.awaitLeader(of: group).status.configuration?.voters ?? []
            return Set(voters.map { $0 == host.id ? zone : world.host($0).zone }).count == 1
        }
        if needsCopies { try person.requireCopies(inZones: 2) }

        world.say("host \(host.id) moves from \(host.zone) to \(zone)")
        host.crash(losingPower: false)
        host.zone = zone
        for _ in 0..<2 {
            try world.pass(milliseconds: 8000)
            if needsCopies, leavesOneZone { try person.requireCopies(inZones: 1) }
            try world.placement.awaitOrder()
            try person.restartAnyHost()
        }
        if needsCopies { try person.requireCopies(inZones: 1) }
    }
}
