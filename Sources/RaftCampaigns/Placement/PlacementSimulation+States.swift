internal import Raft
internal import RaftGroups
internal import RaftStorage

// Makes the states from which the planner begins. Each group keeps a majority.

extension PlacementSimulation {
    /// Begins a service on some of the hosts, or restores one there, and then starts the others.
    func begin() throws {
        let first = Array(world.hosts.prefix(world.pick([1, 2, 3, 3, 3, 4])))
        if world.random.next() % 4 == 0 { try restore(to: first) }
        for host in first {
            host.strangers = Set(world.hosts.dropFirst(first.count).map(\.id))
            host.start()
        }
        try awaitLeaders()
        for host in world.hosts {
            host.strangers = []
            host.start()
        }
        try world.run(for: .seconds(5))
    }

    private func awaitLeaders() throws {
        try world.wait("H12") { layout.names.first { leader(of: $0) == nil }.map { "group \($0) has no leader" } }
    }

    private func restore(to hosts: [SimulatedHost]) throws {
        world.say("restoring to \(hosts.count) hosts")
        let disk = SimulatedFileSystem()
        defer { disk.erase() }
        try disk.makeDirectory("/backups")
        let writer = try SavedSnapshot.write("/backups/file", replacing: false, fileSystem: disk)
        try writer.write(try backupOfAnotherService()[...])
        var manifest = try HostBackup.manifest(id: 1, index: 1, generation: 0, by: 1)
        (manifest.byteCount, manifest.checksum) = (writer.byteCount, writer.checksum)
        try writer.commit(manifest)
        guard let backup = try HostBackup(SavedSnapshot("/backups/file", fileSystem: disk)) else { return }
        let members = try ClusterConfiguration(voters: hosts.map { .init(id: $0.id, address: "simulated:\($0.id)") })
        let restore = HostRestore(
            backup, cluster: world.template.cluster, hosts: members, attempt: 1, Succession(supersedesSource: false))
        for host in hosts {
            _ = try restore.apply(for: host.id, into: "/data", fileSystem: host.fileSystem, using: &world.random)
        }
    }

    private func backupOfAnotherService() throws -> [UInt8] {
        let other = HostSimulation(seed: ~world.seed)
        defer { other.end() }
        (other.safety, other.settings.layout) = (nil, layout)
        for host in other.hosts { host.start() }
        try other.run(for: .seconds(15))
        return try layout.names.flatMap { name -> [UInt8] in
            guard let group = other.hosts.lazy.compactMap({ $0.host?.group(name) }).first else { return [] }
            let built = Locked<SnapshotManifest?>(nil)
            group.node.triggerSnapshot { result in built.withLock { $0 = try? result.get() } }
            try other.wait("H12") { built.withLock { $0 } == nil ? "group \(name) makes no snapshot" : nil }
            guard let manifest = built.withLock({ $0 }) else { return [] }
            return try HostBackup.record(of: name, manifest)
                + group.snapshots.reader(of: manifest.id).read(at: 0, maximumBytes: 1 << 20)
        }
    }

    /// Does one thing that operators and broken disks do.
    func disarrange() throws {
        try awaitLeaders()
        let (name, host) = (world.pick(layout.names), world.pick(world.hosts))
        guard let node = leader(of: name), let members = node.status.configuration else { return }
        let (address, voter) = ("simulated:\(host.id)", world.pick(members.voters))
        switch world.random.next() % 7 {
        case 0: move(name, from: voter, to: host.id)
        case 1, 2: move(name, from: host.id, to: host.id)
        case 3:
            world.say("host \(host.id) becomes a learner of group \(name)")
            let isPromoted = world.pick([false, false, true])
            let prepared = HostCall { _ in
                node.membership.perform(.add(host.id, address: address, promotedWhenReady: isPromoted)) { _ in }
            }
            world.host(node.status.id).host?.prepare(name, on: host.id, at: address, prepared)
        case 4:
            world.say("host \(voter) leaves group \(name)")
            node.membership.perform(.remove(voter)) { _ in }
        case 5 where isDispensable(host):
            world.say("host \(host.id) loses its disk")
            host.loseDisk()
            host.start()
        case 6 where isDispensable(host):
            world.say("host \(host.id) runs without its disk for a while")
            let names = host.groups.map(\.name)
            try host.withoutDisk {
                host.start()
                for name in names { move(name, from: host.id, to: host.id) }
                try world.run(for: .seconds(12))
            }
            host.start()
        default: break
        }
        try world.run(for: .seconds(world.pick([6, 25])))
    }

    /// Ends all hosts in the middle of moves, which leaves learners and joint configurations.
    func interruptMoves() throws {
        for name in layout.names where world.pick([true, false]) {
            guard let voters = leader(of: name)?.status.configuration?.voters else { continue }
            move(name, from: world.pick(voters), to: world.pick(world.hosts).id)
        }
        try world.run(for: .milliseconds(world.pick([10, 30, 60, 150, 600])))
        for host in world.hosts { host.crash(losingPower: true) }
    }

    private func move(_ name: String, from source: NodeID, to target: NodeID) {
        world.say("moving group \(name) from host \(source) to \(target)")
        world.host(target).host?.move(name, from: source, to: target, within: .seconds(5), HostCall { _ in })
    }
}
