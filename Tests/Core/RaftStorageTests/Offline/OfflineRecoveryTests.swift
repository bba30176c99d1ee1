import Raft
import RaftSimulation
import TestSupport
import Testing

@testable import RaftStorage

/// A state machine that keeps every byte it gets.
struct Tape: InMemoryStateMachine {
    struct Piece: ReplicatedCommand {
        var bytes: [UInt8]
        func encode(into target: inout [UInt8]) { target += bytes }
        init(decoding bytes: ArraySlice<UInt8>) { self.bytes = Array(bytes) }
    }
    var bytes: [UInt8] = []
    mutating func apply(_ command: Piece, at id: LogID) -> Int {
        bytes += command.bytes
        return bytes.count
    }
    static let makesSnapshots = true
    mutating func snapshot() -> StateSnapshot { StateSnapshot { [bytes] write in try write(bytes[...]) } }
    mutating func restore(_ contents: inout SnapshotContents, through last: LogID) throws { bytes = try contents.all() }
}

@Suite("Recovering a data directory after its cluster lost its quorum", .heavy)
struct OfflineRecoveryTests {
    private static let members = try! ClusterConfiguration(
        voters: [1, 2, 3].map { .init(id: NodeID($0), address: "host\($0):1") })
    private static let old = "/data", new = "/new"

    /// Node 1 with the members and thirty commands, in term 4.
    private static func prepare(
        _ disk: SimulatedFileSystem, _ path: String = old, node: NodeID = 1, count: Int = 30,
        members: ClusterConfiguration = members
    ) throws {
        let directory = try openDirectory(disk, path, node: node)
        defer { directory.close() }
        let log = try SegmentedLog(directory: directory, segmentBytes: 4096)
        _ = try log.open()
        var builder = EntryBatch.Builder(first: 1, term: 0)
        builder.append(.configuration, members.encoded)
        try log.write([
            .hardState(HardState(currentTerm: 4, votedFor: 2)), .append(builder.finish()!),
            .append(entries(2, term: 4, sizes: [Int](repeating: 100, count: count))),
        ])
        log.close()
    }

    private static func recovery(
        _ disk: SimulatedFileSystem, comparing others: [String] = [], seed: UInt64 = 5
    ) throws(RaftError) -> OfflineRecovery {
        var generator = SeededGenerator(seed: seed)
        return try OfflineRecovery(data: old, comparing: others, fileSystem: disk, using: &generator)
    }

    private static func apply(_ recovery: OfflineRecovery) throws(RaftError) {
        try recovery.apply(into: new, settings: Configuration(id: 1), machine: { Tape() })
    }

    /// Checks what a node finds in the new directory.
    private static func expectRecovered(_ disk: SimulatedFileSystem, _ comment: String = "") throws {
        let directory = try openDirectory(disk, new, mode: .existing)
        defer { directory.close() }
        let log = try SegmentedLog(directory: directory)
        let recovered = try log.open()
        defer { log.close() }
        #expect(recovered.hardState == HardState(currentTerm: 5) && recovered.last == .zero, "\(comment)")
        #expect(recovered.incarnation == directory.identity.incarnation, "\(comment)")
        let snapshots = SnapshotDirectory(directory: directory)
        let found = try snapshots.open()
        #expect(found.damaged.isEmpty && found.manifests.count == 1, "\(comment)")
        let manifest = try #require(found.manifests.first)
        #expect(manifest.last.term == 5 && manifest.last.index > 1_000_000_000_000, "\(comment)")
        #expect(manifest.configuration.voters == [1])
        #expect(manifest.configuration.removed.map(\.id) == [1, 2, 3])
        #expect(manifest.configuration.ancestors.count == 1)
        #expect(manifest.configuration.member(1)?.incarnation == directory.identity.incarnation)
        var contents = SnapshotContents(try snapshots.reader(of: manifest.id))
        let expected = (2...31 as ClosedRange<UInt64>).flatMap { index in
            [UInt8](repeating: UInt8(truncatingIfNeeded: index &* 7 &+ 4 * 31) | 1, count: 100)
        }
        #expect(try contents.all() == expected, "\(comment)")
    }

    /// Two survivors of five members, each of which has heard of revocations that the other has missed.
    private static func diskWithRevocations() throws -> SimulatedFileSystem {
        let disk = SimulatedFileSystem()
        let five = try ClusterConfiguration(voters: (1...5).map { .init(id: NodeID($0), address: "host\($0):1") })
        try prepare(disk, members: five)
        try prepare(disk, "/other", node: 2, members: five)
        try RevocationFile(.serials, in: old, fileSystem: disk).write([3])
        try RevocationFile(.serials, in: "/other", fileSystem: disk).write([4])
        try RevocationFile(in: "/other", fileSystem: disk).write([1, 2])
        return disk
    }

    private static func expectRevocations(_ disk: SimulatedFileSystem, _ comment: Comment? = nil) {
        #expect(Set(RevocationFile(.serials, in: new, fileSystem: disk).read()).isSuperset(of: [3, 4]), comment)
        #expect(RevocationFile(in: new, fileSystem: disk).read().suffix(2) == [1, 2], comment)
    }

    @Test("The new directory has the revocations of all compared members, wherever the recovery is interrupted")
    func comparedRevocations() throws {
        for moment in 0..<1000 {
            let disk = try Self.diskWithRevocations()
            let recovery = try Self.recovery(disk, comparing: ["/other"])
            disk.stop(afterChanges: moment)
            let hasEnded = (try? Self.apply(recovery)) != nil
            recovery.close()
            disk.killProcess()
            guard case .ours = try DataDirectory.contents(of: Self.new, fileSystem: disk) else { continue }
            Self.expectRevocations(disk, "after \(moment) changes")
            #expect(try OfflineRecovery.finish(data: Self.old, into: Self.new, fileSystem: disk))
            Self.expectRevocations(disk, "finished after \(moment) changes")
            if hasEnded { return }
        }
        Issue.record("the recovery never ended")
    }

    @Test("A recovery from data that was set aside has the revocations of its member")
    func revocationsOfSetAsideData() throws {
        let disk = SimulatedFileSystem()
        try Self.prepare(disk, "/member/damaged/7")
        try RevocationFile(.serials, in: "/member", fileSystem: disk).write([3])
        var generator = SeededGenerator(seed: 9)
        try Self.apply(OfflineRecovery(data: "/member/damaged/7/", fileSystem: disk, using: &generator))
        #expect(RevocationFile(.serials, in: Self.new, fileSystem: disk).read() == [3])
    }

    /// What a release before 0.8.0 has left just before it marked the old directory, and what a recovery from a copy leaves.
    private static func unmarkedRecovery() throws -> SimulatedFileSystem {
        let disk = SimulatedFileSystem()
        try prepare(disk)
        let recovery = try recovery(disk)
        try apply(recovery)
        recovery.close()
        try disk.remove("/data/recovered")
        return disk
    }

    private static func append(to path: String, _ disk: SimulatedFileSystem) throws {
        let directory = try openDirectory(disk, path, mode: .existing)
        defer { directory.close() }
        let log = try SegmentedLog(directory: directory, segmentBytes: 4096)
        defer { log.close() }
        let next = try log.open().last.index.rawValue + 1
        try log.write([.append(entries(.init(next), term: 4, sizes: [100]))])
    }

    private static func drill(_ disk: SimulatedFileSystem) throws(RaftError) {
        var generator = SeededGenerator(seed: 5)
        var succession = Succession(supersedesSource: false)
        succession.isDrill = true
        let recovery = try OfflineRecovery(
            data: old, comparing: [], address: nil, acceptsLoss: false, succession: succession, fileSystem: disk,
            using: &generator)
        defer { recovery.close() }
        try recovery.apply(into: "/drill", settings: Configuration(id: 1), machine: { Tape() })
    }

    @Test("A recovery from a copy is not taken for one of the original if either has gone on", arguments: [old, new])
    func earlierRecovery(advanced: String) throws {
        let disk = try Self.unmarkedRecovery()
        try Self.append(to: advanced, disk)
        #expect(try !OfflineRecovery.finish(data: Self.old, into: Self.new, fileSystem: disk))
        #expect(disk.contents(of: "/data/recovered") == nil)
    }

    enum Interruption: CaseIterable { case commandOf6, programOf6, release7 }

    @Test("A recovery that an earlier release has left before its last step finishes", arguments: Interruption.allCases)
    func interruptedByEarlierRelease(_ kind: Interruption) throws {
        let disk = try Self.unmarkedRecovery()
        if kind == .release7 { try disk.replace("/new/retiring", with: Array("/data\n".utf8)) }
        // These two know whose result it is, so it may have been used.
        if kind != .commandOf6 { try Self.append(to: Self.new, disk) }
        // Release 0.6.0 passed on the revocations in the same step as it wrote the mark.
        try RevocationFile(.serials, in: Self.old, fileSystem: disk).write([3])
        #expect(
            try OfflineRecovery.finish(
                data: Self.old, into: Self.new, isDrill: false, wasEmpty: kind == .programOf6, fileSystem: disk))
        let error = #expect(throws: RaftError.self) { try openDirectory(disk, mode: .existing) }
        #expect(error?.message.contains("Start the node on /new") == true)
        #expect(RevocationFile(.serials, in: Self.new, fileSystem: disk).read() == [3])
    }

    @Test("The mark of an earlier release still ends the directory, and shows that its recovery is finished")
    func earlierMark() throws {
        let disk = try Self.unmarkedRecovery()
        try disk.replace("/data/recovered", with: Array("/new\n".utf8))
        let error = #expect(throws: RaftError.self) { try openDirectory(disk, mode: .existing) }
        #expect(error?.message.contains("If that was only a drill, remove /data/recovered") == true)
        #expect(try OfflineRecovery.finish(data: Self.old, into: Self.new, fileSystem: disk))
    }

    @Test("A drill changes nothing in the directory that it reads, and does not pass for a real recovery")
    func drillMarksNothing() throws {
        let disk = SimulatedFileSystem()
        try Self.prepare(disk)
        func files() -> [String: [UInt8]] {
            disk.snapshot().filter { $0.key.hasPrefix("/data/") && !$0.key.hasSuffix("lock") }
        }
        let before = files()
        try Self.drill(disk)
        #expect(try OfflineRecovery.finish(data: Self.old, into: "/drill", isDrill: true, fileSystem: disk))
        #expect(try !OfflineRecovery.finish(data: Self.old, into: "/drill", fileSystem: disk))
        #expect(files() == before)
        try openDirectory(disk, mode: .existing).close()
        try Self.apply(Self.recovery(disk))
        #expect(try !OfflineRecovery.finish(data: Self.old, into: "/drill", fileSystem: disk))
        #expect(try !OfflineRecovery.finish(data: Self.old, into: Self.new, isDrill: true, fileSystem: disk))
    }

    @Test("A drill of older data does not pass for a new one")
    func secondDrill() throws {
        let disk = SimulatedFileSystem()
        try Self.prepare(disk)
        try Self.drill(disk)
        try Self.append(to: Self.old, disk)
        #expect(try !OfflineRecovery.finish(data: Self.old, into: "/drill", isDrill: true, fileSystem: disk))
    }

    @Test("Only a drill recovers from a generation that has ended", arguments: [false, true])
    func endedGeneration(isRecovered: Bool) throws {
        let disk = SimulatedFileSystem()
        try Self.prepare(disk)
        let mark = EndMark(in: Self.old, fileSystem: disk)
        if isRecovered {
            try mark.leave(recoveredInto: "/elsewhere", as: Incarnation(rawValue: 7))
        } else {
            _ = mark.leave(successor: 2)
        }
        let error = #expect(throws: RaftError.self) { try Self.recovery(disk) }
        #expect(error?.message.contains(isRecovered ? "was recovered" : "was superseded") == true)
        #expect(throws: RaftError.self) { try openDirectory(disk, mode: .existing) }
        try OfflineDirectory(Self.old, fileSystem: disk).close()
        try Self.drill(disk)
    }

    @Test("The end of a generation counts if only a compared member, or the owner of data that is set aside, knows it")
    func endKnownElsewhere() throws {
        let disk = try Self.diskWithRevocations()
        try Self.prepare(disk, "/other/damaged/7", node: 2, count: 5)
        _ = EndMark(in: "/other", fileSystem: disk).leave(successor: 3)
        let compared = #expect(throws: RaftError.self) { try Self.recovery(disk, comparing: ["/other"]) }
        #expect(compared?.message.contains("/other was superseded") == true)
        var generator = SeededGenerator(seed: 9)
        let aside = #expect(throws: RaftError.self) {
            try OfflineRecovery(data: "/other/damaged/7", fileSystem: disk, using: &generator)
        }
        #expect(aside?.message.contains("/other was superseded") == true)
    }

    @Test("A program that completes the recovery later has the revocations of the compared members")
    func revocationsForProgram() throws {
        let disk = try Self.diskWithRevocations()
        let ordered = try Self.recovery(disk, comparing: ["/other"])
        try ordered.keepRevocations(beside: Self.new)
        ordered.close()
        try Self.apply(Self.recovery(disk))
        Self.expectRevocations(disk)
    }

    @Test(
        "A plan changes nothing; applying it gives a new incarnation with all state and retires the old one")
    func whole() throws {
        let disk = SimulatedFileSystem()
        try Self.prepare(disk)
        try RevocationFile(in: Self.old, fileSystem: disk).write([1, 2])
        try RevocationFile(.serials, in: Self.old, fileSystem: disk).write([3])
        func files() -> [String: [UInt8]] {
            disk.snapshot().filter { $0.key.hasPrefix("/data/") && !$0.key.hasSuffix("lock") }
        }
        let before = files()
        let recovery = try Self.recovery(disk)
        #expect(recovery.plan.survivor.last == LogID(term: 4, index: 31))
        #expect(files() == before)
        try Self.apply(recovery)
        recovery.close()
        try Self.expectRecovered(disk)
        #expect(RevocationFile(in: Self.new, fileSystem: disk).read() == [1, 2])
        #expect(RevocationFile(.serials, in: Self.new, fileSystem: disk).read() == [3])
        var after = files()
        let mark = after.removeValue(forKey: "/data/recovered")
        #expect(after == before && mark?.starts(with: "/new\n".utf8) == true)
        let error = #expect(throws: RaftError.self) { try openDirectory(disk, mode: .existing) }
        #expect(error?.message.contains("into /new") == true)
        #expect(throws: RaftError.self) { try Self.recovery(disk) }
        #expect(try OfflineRecovery.finish(data: Self.old, into: Self.new, fileSystem: disk))
        #expect(files().count == before.count + 1)
    }

    @Test(
        "A crash at any change never leaves two directories on which a node starts, and repeating the calls finishes it"
    )
    func crash() throws {
        let whole = SimulatedFileSystem()
        try Self.prepare(whole)
        let first = whole.changeCount
        let recovery = try Self.recovery(whole)
        try Self.apply(recovery)
        recovery.close()
        var unfinished = 0
        var uncommitted = 0
        for moment in 0...(whole.changeCount - first) {
            for seed in 1...3 as ClosedRange<UInt64> {
                let disk = SimulatedFileSystem()
                try Self.prepare(disk)
                var generator = SeededGenerator(seed: seed)
                disk.stop(afterChanges: moment)
                if let recovery = try? Self.recovery(disk) {
                    try? Self.apply(recovery)
                    recovery.close()
                }
                if seed == 1 { disk.killProcess() } else { disk.crash(using: &generator) }
                let comment = "after \(moment) changes, seed \(seed)"
                if disk.contents(of: "/data/recovered") != nil {
                    if try DataDirectory.isUnfinished(Self.new, disk) {
                        uncommitted += 1
                        let error = #expect(throws: RaftError.self) { try Self.recovery(disk) }
                        #expect(error?.message.contains("repeat it with --into /new") == true, "\(comment)")
                    }
                    #expect(try OfflineRecovery.finish(data: Self.old, into: Self.new, fileSystem: disk), "\(comment)")
                } else {
                    unfinished += 1
                    // No node starts from the incomplete directory.
                    #expect(throws: RaftError.self) { try openDirectory(disk, Self.new, mode: .existing) }
                    #expect(try !OfflineRecovery.finish(data: Self.old, into: Self.new, fileSystem: disk), "\(comment)")
                    try openDirectory(disk, mode: .existing).close()
                    let again = try Self.recovery(disk, seed: 9)
                    try Self.apply(again)
                    again.close()
                }
                try Self.expectRecovered(disk, comment)
                #expect(throws: RaftError.self, "\(comment)") { try openDirectory(disk, mode: .existing) }
            }
        }
        #expect(unfinished > 20 && uncommitted > 5)
    }

    @Test("An incomplete directory is not mistaken for an empty one at a first start")
    func halfMade() throws {
        let disk = SimulatedFileSystem()
        try Self.prepare(disk)
        let recovery = try Self.recovery(disk)
        disk.failNext(.sync, at: "/new/snapshots")
        #expect(throws: RaftError.self) { try Self.apply(recovery) }
        let error = #expect(throws: RaftError.self) { try openDirectory(disk, Self.new, mode: .create) }
        #expect(error?.message.contains("did not finish") == true)
        recovery.close()
        try openDirectory(disk, mode: .existing).close()
    }

    @Test("Recovery is refused if the directory is in use, empty or damaged, or if the target is not free")
    func refused() throws {
        let disk = SimulatedFileSystem()
        #expect(throws: RaftError.self) { try Self.recovery(disk) }
        try Self.prepare(disk)
        let running = try openDirectory(disk, mode: .existing)
        let error = #expect(throws: RaftError.self) { try Self.recovery(disk) }
        #expect(error?.message.contains("in use") == true)
        running.close()

        try Self.prepare(disk, "/two", node: 2, count: 31)
        let behind = #expect(throws: RaftError.self) { try Self.recovery(disk, comparing: ["/two"]) }
        #expect(behind?.message.contains("majority") == true || behind?.message.contains("holds more") == true)

        let recovery = try Self.recovery(disk)
        try openDirectory(disk, Self.new).close()
        let taken = #expect(throws: RaftError.self) { try Self.apply(recovery) }
        #expect(taken?.code == .wrongDirectory)
        recovery.close()
        #expect(try !OfflineRecovery.finish(data: Self.old, into: Self.new, fileSystem: disk))

        disk.damage(firstSegment, at: 2000)
        let damaged = #expect(throws: RaftError.self) { try Self.recovery(disk) }
        #expect(damaged?.message.contains("--compare") == true)
    }

    @Test("Recovery is refused for a damaged snapshot or a newer format")
    func damage() throws {
        let disk = SimulatedFileSystem()
        try Self.prepare(disk)
        let bytes = [UInt8](repeating: 7, count: 70_000)
        let manifest = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 5), number: 7), last: LogID(term: 4, index: 200),
            configuration: Self.members, configurationID: LogID(term: 0, index: 1), bootstrap: 9,
            byteCount: UInt64(bytes.count), checksum: SnapshotChecksum.of(bytes[...]))
        let directory = try openDirectory(disk, mode: .existing)
        let store = SnapshotDirectory(directory: directory)
        _ = try store.open()
        let writer = try store.begin(.leader)
        try writer.write(bytes[...])
        try writer.commit(manifest)
        directory.close()
        var recovery = try Self.recovery(disk)
        #expect(recovery.plan.survivor.last == LogID(term: 4, index: 200))
        #expect(recovery.plan.id.term == 5)
        recovery.close()
        let file = try #require(disk.snapshot().keys.first { $0.hasSuffix(".snapshot") })
        for offset in [1000, disk.contents(of: file)!.count - 30] {
            disk.damage(file, at: offset)
            let error = #expect(throws: RaftError.self) { try Self.recovery(disk) }
            // The log ends before the snapshot, so only an accepted loss can use it.
            #expect(
                error?.message.contains("reaches 200@4") == true && error?.message.contains("--accept-loss") == true)
            disk.damage(file, at: offset)
        }
        recovery = try Self.recovery(disk)
        recovery.close()
        let identity = String(decoding: try #require(disk.contents(of: "/data/identity")), as: UTF8.self)
        disk.setContents(
            of: "/data/identity",
            to: Array(
                identity.split(separator: "\n", omittingEmptySubsequences: false)
                    .map { $0 == "format 1" ? "format 9\nsomething new" : $0 }.joined(separator: "\n").utf8))
        let newer = #expect(throws: RaftError.self) { try Self.recovery(disk) }
        #expect(newer?.code == .wrongDirectory)
    }

    @Test(
        "The new directory remembers the setting of the zone, so that a node in another zone does not count for the old one"
    )
    func zone() throws {
        let disk = SimulatedFileSystem()
        try Self.prepare(disk)
        let setting = Incarnation(rawValue: 77)
        try PeerFile(directory: Self.old, fileSystem: disk).remember(setting, of: .zoneKey)
        try Self.apply(Self.recovery(disk))
        #expect(try PeerFile(directory: Self.new, fileSystem: disk).incarnation(of: .zoneKey) == setting)
    }
}
