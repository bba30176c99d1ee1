import Raft
import RaftStorage
import TestSupport
import Testing

@testable import RaftGroups

@Suite("The contents of a backup of hosts, and its restore")
struct HostRestoreTests {
    private let directory: TemporaryDirectory
    private let hosts: ClusterConfiguration
    private var file: String { directory.file("backup") }

    init() throws {
        directory = try TemporaryDirectory()
        hosts = try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")])
    }

    private func group(_ name: String) -> [UInt8] {
        let (state, last) = (Array(name.utf8), LogID(term: 2, index: 9))
        let manifest = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 5), number: 7), last: last, configuration: hosts,
            configurationID: last, bootstrap: 3, byteCount: UInt64(state.count),
            checksum: SnapshotChecksum.of(state[...]))
        return HostBackup.record(of: name, manifest) + state
    }

    private func plan(_ bytes: [UInt8], of generation: UInt64 = 0, attempt: UInt64 = 1) throws -> HostRestore {
        let writer = try SavedSnapshot.write(file, replacing: true)
        try writer.write(bytes[...])
        var manifest = try HostBackup.manifest(id: 1, index: 1, generation: generation, by: 1)
        (manifest.byteCount, manifest.checksum) = (writer.byteCount, writer.checksum)
        try writer.commit(manifest)
        let backup = try HostBackup(SavedSnapshot(file))
        return HostRestore(
            try #require(backup), cluster: "test", hosts: hosts, attempt: attempt, Succession(supersedesSource: false))
    }

    @Test("A backup with a short, changed or repeated group, or with an unknown record, is refused")
    func damage() throws {
        let short = Array(group("b").dropLast())
        for tail in [short, short + [0], group("a"), [9, 0, 0, 0, 0], [2, 255, 255, 255, 255], [2]] {
            #expect(#expect(throws: RaftError.self) { try plan(group("a") + tail) }?.code == .corrupt)
        }
    }

    @Test("An interrupted restore starts over, a complete one is not overwritten, and no single node is restored")
    func repeated() throws {
        var generator = RandomSource(seed: .random(in: 0...UInt64.max))
        let data = directory.file("data")
        _ = try plan((1...3).flatMap { group("old\($0)") } + (1...2000).flatMap { HostBackup.record(of: "\($0)", nil) })
            .apply(for: 1, into: data, using: &generator)
        let restore = try plan(group("a"))
        #expect(throws: RaftError.self) { try restore.apply(for: 1, into: data, using: &generator) }
        #expect(try DirectoryCheck(data).findings.count { $0.part == "group" } == 3)
        try POSIXFileSystem().rename(data + "/identity", to: data + "/unfinished")
        _ = try restore.apply(for: 1, into: data, using: &generator)
        let check = try DirectoryCheck(data)
        #expect(check.isWhole && check.findings.map(\.part).suffix(4) == ["peers", "snapshot", "log", "group"])
        #expect(throws: RaftError.self) {
            try OfflineRestore(file, cluster: "test", node: 1, members: hosts, using: &generator)
        }
    }

    @Test(
        "All hosts of a restore get one generation, whose backups sort after those of its source and of earlier attempts"
    )
    func generations() throws {
        let first = try plan(group("a")).generation
        #expect(try plan(group("a")).generation == first && plan(group("b")).generation != first)
        #expect(first.backupIndexes.lowerBound > HostGeneration().backupIndexes.upperBound)
        for later in try [plan(group("a"), attempt: 2), plan(group("a"), of: first.id)] {
            #expect(later.generation.backupIndexes.lowerBound > first.backupIndexes.upperBound)
        }
    }

    @Test("Groups keep the hosts that remain, and as many replicas as there can be")
    func placement() {
        let groups: [[NodeID]] = [[1, 2, 3], [2, 3, 4], [4]]
        #expect(BackupRules.place(groups, on: [1, 2, 3, 4, 5]) == groups)
        #expect(BackupRules.place(groups, on: [1, 2, 3]) == [[1, 2, 3], [1, 2, 3], [1]])
        #expect(BackupRules.place(groups, on: [6, 7, 8, 9]) == [[6, 7, 8], [6, 7, 9], [8]])
        #expect(BackupRules.place(groups, on: [7]) == [[7], [7], [7]])
    }

    @Test("Only a minority of hosts that were listed before may be silent")
    func silence() {
        #expect(BackupRules.knowAllGroups(without: [], roll: []))
        #expect(BackupRules.knowAllGroups(without: [3], roll: [1, 2, 3]))
        #expect(!BackupRules.knowAllGroups(without: [4], roll: [1, 2, 3]))
        #expect(!BackupRules.knowAllGroups(without: [3, 4], roll: [1, 2, 3, 4]))
    }

    @Test("A name is left out only if its founders answer, have their disks, and have never begun it")
    func unborn() throws {
        var claim = GroupReport(.unknown, Incarnation(rawValue: 1))
        let disk = Incarnation(rawValue: 2)
        claim.claim.founding = try ClusterConfiguration(voters: [.init(id: 2, address: "b:1", incarnation: disk)])
        func source(_ founder: GroupReport?) -> BackupRules.Source {
            var reports: Reports = [(1, claim)]
            if let founder { reports.append((2, founder)) }
            return BackupRules.source(of: "a", for: 1, reports, silent: founder == nil ? [2] : [])
        }
        #expect(source(GroupReport(.unknown, disk)) == .unborn)
        var leaderless = GroupReport(.replica, disk)
        leaderless.generation = 4
        for founder in [nil, GroupReport(.unknown, Incarnation(rawValue: 3)), GroupReport(.left, disk), leaderless] {
            guard case .missing = source(founder) else { throw Unexpected("\(source(founder))") }
        }
    }
}
