internal import Raft
internal import RaftSimulation

@testable internal import RaftActors
@testable internal import RaftGroups
@testable internal import RaftStorage
@testable internal import RaftTransport

/// The messages, the log and the backups of hosts.
enum HostTargets {
    static let all: [Target] = [
        Target(name: "hosts", readers: [messages]), Target(name: "groups", readers: [record, log, backup]),
    ]

    private static let replica = Incarnation(rawValue: 7)
    private static var members: ClusterConfiguration {
        get throws { try ClusterConfiguration(voters: [.init(id: 1, address: "a:1"), .init(id: 2, address: "b:2")]) }
    }

    // MARK: Messages

    private static let messages = Reader(
        try exampleMessages().map { [$0] } + [exampleMessages()],
        decode: { try HostCodec.decode($0) },
        encode: { HostCodec.encode($0) })

    private static func exampleMessages() throws -> [HostMessage] {
        let (stream, id) = (StreamID(rawValue: 9), LogID(term: 2, index: 4))
        let hello = Hello(cluster: "prod/g", node: 2, incarnation: replica, bootstrap: 5, configuration: id)
        let append = AppendRequest(
            term: 5, leader: 2, stream: stream, sequence: 1, previous: id, leaderCommit: 2,
            entries: [StorageTargets.batch(5, term: 2, count: 2)])
        var beat = HostBeat(address: "a:1", zone: "z")
        (beat.unreachable, beat.disk) = ([3], DiskState(id: 1, run: 2, openedAt: 3, position: 4))
        beat.generation = HostGeneration(id: 5, superseded: [6])
        var report = GroupReport(.replica, replica)
        (report.founding, report.configuration, report.claim.founding) = (try members, try members, try members)
        (report.leader, report.generation, report.met, report.last, report.stopReason) = (2, 5, [replica], id, "s")
        let requests: [GroupRequest] = [
            .inquire, .claim(ballot: 3, try members), .supersede([5, 6]), .found(try members), .move(from: 1, to: 3),
            .join(replacing: replica, for: Move(of: 5, from: 1, beside: [2])), .bury([5]),
        ]
        let others: [HostMessage] = [
            .beat(beat), .open(link: 1, hello), .opened(link: 1, hello), .request(link: 1, .append(append)),
            .request(link: 1, .readIndex(ReadIndexRequest(term: 3, asker: 2, id: 9))),
            .reply(link: 1, .append(AppendReply(term: 5, stream: stream, sequence: 1, outcome: .accepted(through: 6)))),
            .close(link: 1, LinkEnd("gone", .removed)), .credit(4096), .answer(id: 3, .success(report)),
            .answer(id: 3, .failure(RaftError(.notLeader, "ask", leader: LeaderHint(id: 3, address: "c:1")))),
        ]
        return others + requests.map { .ask(id: 3, group: "g", $0) }
    }

    // MARK: The shared log

    private static let record = Reader(
        try exampleRecords(), decode: { try SharedRecord(decoding: repaired(record: $0)[...]) },
        encode: { written($0.encode) })

    private static func exampleRecords() throws -> [SharedRecord] {
        func note(_ key: String, _ numbers: [UInt64], _ rest: [UInt8]) -> SharedRecord.Content {
            .note(key, numbers.reduce(into: [UInt8(numbers.count), 0, 0, 0]) { $0.put($1) } + rest)
        }
        var header = ReplicaHeader(name: "g", founding: try members)
        header.peers = [2: replica]
        let contents: [SharedRecord.Content] = [
            .header(header), .operation(.reset(to: LogID(term: 1, index: 2))),
            .operation(.append(StorageTargets.batch(3, term: 1, count: 3))),
            .operation(.truncate(through: LogID(term: 1, index: 4))), .copy(StorageTargets.batch(3, term: 1, count: 2)),
            .operation(.append(StorageTargets.batch(5, term: 2, count: 1))),
            .operation(.purge(through: LogID(term: 1, index: 3))), .peer(3, replica),
            .operation(.hardState(HardState(currentTerm: 2, votedFor: 1))),
        ]
        let own: [SharedRecord.Content] = [
            .tombstone("h", .deleted), note("claim g", [3, 2], try members.encoded), note("move g", [5, 1, 2], []),
            note("host 2", [1, 1, 2, 3, 4], Array("b:2".utf8)), note("restored", [5, 6], []),
        ]
        return contents.map { SharedRecord(replica: replica, content: $0) }
            + own.map { SharedRecord(replica: Incarnation(rawValue: 0), content: $0) }
    }

    /// Entries begin after the kind and the incarnation.
    private static func repaired(record bytes: [UInt8]) -> [UInt8] {
        guard [.append, .copy].contains(bytes.first.flatMap(SharedRecord.Kind.init)) else { return bytes }
        return bytes.prefix(9) + WireTargets.repaired(Array(bytes.dropFirst(9)))
    }

    /// Two places to damage, each a u16 offset and a mask, and then records behind their lengths. They are written with
    /// correct checksums. A log that opens must open again.
    private static let log = Reader(
        try [[0, 0, 0, 0, 0, 0], [0, 5, 1, 0, 0, 0]].map { (damage: [UInt8]) in
            try exampleRecords().reduce(into: damage) { $0.put(counted: written($1.encode)) }
        }
    ) { input in
        var (rest, disk) = (ByteReader(input[...], of: "input"), SimulatedFileSystem())
        let damage = try (0..<2).map { _ in (offset: Int(try rest.take(UInt16.self)), mask: try rest.take(UInt8.self)) }
        try withDirectory(on: disk, .create) { directory in
            let log = try SegmentedLog(directory: directory, segmentBytes: 4096)
            defer { log.close() }
            var next = try log.open().last.index.next
            while let payload = try? rest.takeCounted() {
                var builder = EntryBatch.Builder(first: next, term: SharedLog.term)
                builder.append(.command, repaired(record: payload))
                try log.write([.append(accepted(builder.finish()))])
                next = next.next
            }
        }
        let path = "/data/log/" + Segment.name(of: 1)
        for (offset, mask) in damage { disk.damage(path, at: offset % 4096, mask: mask) }
        let names = try start(disk)
        require((try? start(disk)) == names, "the second start is refused, or has other groups than \(names)")
    }

    private static func withDirectory<Value>(
        on disk: SimulatedFileSystem, _ mode: DataDirectory.Mode, _ body: (DataDirectory) throws -> Value
    ) throws -> Value {
        var random = RandomSource(seed: 1)
        let directory = try DataDirectory.open(
            "/data", cluster: SharedLog.identity(of: "fuzz"), node: 1, mode: mode, fileSystem: disk, using: &random)
        defer { directory.close() }
        return try body(directory)
    }

    /// Opens a host's log, reads all entries and notes, and returns the names of its groups.
    private static func start(_ disk: SimulatedFileSystem) throws -> [String] {
        try withDirectory(on: disk, .existing) { directory in
            let loop = HandLoop()
            defer { loop.end() }
            let log = try SharedLog(
                directory: directory, maximumBytes: 32 << 10, loop: loop, disk: loop, preparation: nil)
            try log.open(.init(failed: { _ in }, crowded: { _ in }))
            defer { log.close() }
            let memory = HostMemory(log)
            memory.load()
            _ = (memory.generation, memory.roll, memory.disk, memory.hosts.map { memory[host: $0] })
            _ = (memory.claimedNames.map { memory[claim: $0] }, memory.movingNames.map { memory[move: $0] })
            for (replica, _) in log.contents.replicas {
                let store = ReplicaStore(log, replica)
                let held = try store.open()
                var last = held.purged.index
                while last < held.last.index,
                    let batch = try? store.read(from: last.next, through: held.last.index, maximumBytes: 64)
                {
                    require(batch.firstIndex == last.next, "a read from \(last.next) begins with \(batch.firstIndex)")
                    last = max(batch.lastIndex, last.next)
                }
            }
            return log.contents.replicas.map(\.1.name).sorted()
        }
    }

    // MARK: Backups

    /// The state in a backup of all groups. A host that was restored from it must start, with the groups that it got.
    private static let backup = Reader(try [exampleBackup()]) { input in
        let (state, disk) = (repaired(backup: input), SimulatedFileSystem())
        var manifest = try HostBackup.manifest(id: 1, index: 1, generation: 0, by: 1)
        (manifest.byteCount, manifest.checksum) = (UInt64(state.count), SnapshotChecksum.of(state[...]))
        try disk.makeDirectory("/backup")
        let writer = try SavedSnapshot.write("/backup/one", replacing: false, fileSystem: disk)
        try writer.write(state[...])
        try writer.commit(manifest)
        let backup = try accepted(HostBackup(SavedSnapshot("/backup/one", fileSystem: disk)))
        var random = RandomSource(seed: 1)
        let count = try HostRestore(
            backup, cluster: "fuzz", hosts: members, attempt: 1, Succession(supersedesSource: true)
        ).apply(for: 1, into: "/data", fileSystem: disk, using: &random)
        require((try? start(disk))?.count == count, "a restored host does not start with its \(count) groups")
    }

    private static func exampleBackup() throws -> [UInt8] {
        let manifest = try StorageTargets.exampleManifest(byteCount: 3, checksum: 0)
        let records = [
            HostBackup.record(lineage: [5, 6]), HostBackup.record(of: "g", manifest), [1, 2, 3],
            HostBackup.record(of: "h", nil),
        ]
        return Array(records.joined())
    }

    /// Corrects the checksum of each group's snapshot.
    private static func repaired(backup input: [UInt8]) -> [UInt8] {
        var (bytes, rest) = (input, ByteReader(input[...], of: "input"))
        while let kind = try? rest.take(UInt8.self), let body = try? rest.take(count: Int(rest.take(UInt32.self))) {
            var record = ByteReader(body, of: "record")
            guard kind == 2, (try? record.takeCounted()) != nil,
                var manifest = try? SnapshotManifest(decoding: record.rest),
                let state = try? rest.take(count: Int(manifest.byteCount))
            else { continue }
            manifest.checksum = SnapshotChecksum.of(state)
            let encoded = manifest.encoded
            if encoded.count == record.rest.count { bytes.replaceSubrange(record.rest.indices, with: encoded) }
        }
        return bytes
    }
}
