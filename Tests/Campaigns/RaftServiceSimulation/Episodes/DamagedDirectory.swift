internal import RaftStorage

/// A host whose directory does not open sets it aside.
///
/// Invariant H14: A damaged host rejoins, but keeps its data while a group has no majority without it.
struct DamagedDirectory: Episode {
    let world: ServiceWorld

    func run() throws {
        world.load = .low
        let group = world.pick(world.groups)
        let voters = try world.voters(of: group).shuffled(using: &world.random)
        let host = voters[0]
        guard world.placement.isDispensable(host) else { return }
        let files = host.machine.fileSystem
        let earlier = try? files.list("/data/damaged").sorted()
        var isSetAside: Bool { (try? files.list("/data/damaged").sorted()) != earlier }
        // With more members, a move may give the group a majority without these two.
        let isNeeded = world.leader(of: group)?.status.configuration?.members.count == 3 && world.chance(60)

        host.halt()
        world.noteFault("the directory of host \(host.id) is damaged")
        files.damage("/data/identity", at: world.pick([20, 30, 40]))
        if isNeeded { voters[1].halt() }
        host.start()
        if isNeeded {
            try world.pass(milliseconds: 25_000)
            guard !isSetAside else {
                throw Violation(invariant: "H14", text: "host \(host.id) has given up data that group \(group) needs")
            }
            voters[1].start()
        }
        try world.wait("H14") {
            isSetAside && host.process != nil ? nil : "the damaged host \(host.id) does not rejoin"
        }
        try world.placement.awaitOrder()
    }
}
