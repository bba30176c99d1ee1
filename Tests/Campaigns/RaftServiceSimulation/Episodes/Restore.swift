internal import Dispatch
internal import RaftStorage

/// Has a host collect a backup under load, and restores that on new machines.
struct Restore: Episode {
    private static let path = "/backups/file"

    let world: ServiceWorld

    func run() throws { try run(without: nil, supersedes: false) }

    /// - Parameter lost: a host that is cut off before the restore, and keeps running.
    func run(without lost: ServiceHost?, supersedes: Bool) throws {
        let disk = SimulatedFileSystem()
        defer { disk.erase() }
        try disk.makeDirectory("/backups")
        try world.pass(milliseconds: 1500)
        world.load = .high
        try world.pass(milliseconds: 300)
        let earlier = world.ledger
        try backUp(to: disk)
        try world.pass(milliseconds: 100)
        if let lost {
            world.isolate(lost)
            world.wires.cuts.insert([CallNetwork.clientID, lost.id])
            lost.isOfOldGeneration = true
            // Its answers so far would be taken for those of the restored service.
            try world.pass(milliseconds: 100)
        }
        try restore(from: disk, on: world.hosts.filter { $0 !== lost }, supersedes: supersedes)
        world.ledger.restore(earlier)
        try world.pass(milliseconds: 5000)
    }

    /// M4: a backup succeeds. The first attempt may meet elections while the groups are paused.
    func backUp(to disk: SimulatedFileSystem) throws {
        for _ in 0..<world.pick([0, 3]) {
            let group = world.pick(world.groups)
            world.scheduler.schedule(after: world.time(upTo: 1000)) {
                world.leader(of: group)?.raft.leadership.transfer { _ in }
            }
        }
        world.scheduler.schedule(after: 2_000_000_000) { if world.load == .high { world.load = .usual } }
        try world.wait("M4") {
            guard let process = world.pick(world.hosts).process else { return "no host runs" }
            do {
                try collect(by: process, to: disk)
                return nil
            } catch let error as RaftError {
                return "no backup succeeds: \(error)"
            }
        }
    }

    private func collect(by process: GroupServer<ServiceHost.Node>, to disk: SimulatedFileSystem) throws {
        world.say("host \(process.host.id) makes a backup")
        let collector = try GroupCollector(process.backups, Writer(world: world), id: world.random.next())
        var contents: [UInt8] = []
        while let bytes = try collector.next() { contents += bytes }
        if let gap = collector.gaps.first, !world.ledger.hasRecovered {
            throw Violation(invariant: "M2", text: "without a recovery, a backup says that \(gap)")
        }
        let file = try SavedSnapshot.write(Self.path, replacing: false, fileSystem: disk)
        try file.write(contents[...])
        try file.commit(collector.manifest)
    }

    /// The hosts that get no part of the backup join empty.
    private func restore(from disk: SimulatedFileSystem, on hosts: [ServiceHost], supersedes: Bool) throws {
        let first = hosts.prefix(world.pick([1, 3, 3, 6, 6]))
        world.say("the backup is restored on \(first.count) hosts")
        for host in hosts { host.replaceMachine() }
        try world.beginGeneration()
        for host in first { try restore(host, among: first.map(\.id), from: disk, supersedes: supersedes) }
        for host in hosts { host.start() }
        world.load = .usual
    }

    /// Does what `raft snapshot restore` does on one host, by that host's clock.
    ///
    /// - Parameter asLastRelease: whether to write what 0.8.0 did: no time, and no wait for the other hosts.
    func restore(
        _ host: ServiceHost, among ids: [NodeID], from disk: SimulatedFileSystem, supersedes: Bool,
        asLastRelease: Bool = false
    ) throws {
        guard let backup = try HostBackup(SavedSnapshot(Self.path, fileSystem: disk)) else {
            throw Violation(invariant: "M2", text: "the file is no backup of hosts")
        }
        var succession = Succession(supersedesSource: supersedes)
        if supersedes, !asLastRelease {
            let skew = host.id.rawValue * 100
            succession.time = 1_800_000_000_000 + UInt64(world.scheduler.nanoseconds / 1_000_000) + skew
        }
        let members = try ClusterConfiguration(voters: ids.map { .init(id: $0, address: "simulated:\($0)") })
        var restore = HostRestore(backup, cluster: world.template.cluster, hosts: members, attempt: 1, succession)
        if asLastRelease { restore.generation.isPending = false }
        _ = try restore.apply(for: host.id, into: "/data", fileSystem: host.machine.fileSystem, using: &world.random)
    }
}

/// Runs the simulation where a real backup blocks its thread.
private struct Writer: BackupWriter {
    let world: ServiceWorld
    var interval: Duration { .seconds(60) }

    func newestIndex(in indexes: ClosedRange<LogIndex>) -> LogIndex? { nil }
    func checkSpace(for byteCount: UInt64) {}
    func checkProgress() throws { if let violation = world.violation { throw violation } }

    func wait(for arrival: DispatchSemaphore) { world.run(for: .milliseconds(1)) { false } }
}
