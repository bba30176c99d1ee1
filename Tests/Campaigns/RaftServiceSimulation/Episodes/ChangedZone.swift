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
        if needsCopies { try person.requireCopies(inZones: 2) }

        world.say("host \(host.id) moves from \(host.zone) to \(zone)")
        host.crash(losingPower: false)
        host.zone = zone
        for _ in 0..<2 {
            try world.pass(milliseconds: 8000)
            try world.placement.awaitOrder()
            try person.restartAnyHost()
        }
        if needsCopies { try person.requireCopies(inZones: 1) }
    }
}
