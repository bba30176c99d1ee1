import Raft
import RaftSimulation
import RaftStorage
import TestSupport
import Testing

@Suite("Filling the gaps of a damaged directory from other members")
struct FilledLogTests {
    private let disk = SimulatedFileSystem()

    private func entry(_ index: UInt64, term: Term? = nil) -> EntryBatch {
        entries(LogIndex(index), term: term ?? Term(1 + index / 10), sizes: [300])
    }

    private func state(through last: UInt64) -> [UInt8] { (2...last).flatMap { entry($0)[0].payload } }

    /// Writes entries 2 through 31, five in each frame.
    private func prepare(
        _ node: NodeID, history: UInt64 = 1, term: Term? = nil, purges: Bool = false,
        members: ClusterConfiguration = threeVoters
    ) throws {
        let directory = try openDirectory(disk, "/\(node)", node: node, seed: node.rawValue)
        defer { directory.close() }
        try directory.peers().remember(Incarnation(rawValue: history), of: 0)
        let log = try SegmentedLog(directory: directory, segmentBytes: 4096)
        defer { log.close() }
        _ = try log.open()
        var builder = EntryBatch.Builder(first: 1, term: 0)
        builder.append(.configuration, members.encoded)
        try log.write([.hardState(HardState(currentTerm: 4)), .append(builder.finish()!)])
        for first in stride(from: 2 as UInt64, to: 31, by: 5) {
            try log.write((first..<first + 5).map { .append(entry($0, term: term)) })
        }
        guard purges else { return }
        try SnapshotDirectory(directory: directory).add(through: entry(15).last, state: state(through: 15))
        try log.write([.purge(through: entry(15).last)])
    }

    /// Recovers from node 1, expects every command, and returns the notes.
    @discardableResult
    private func recover(
        _ data: String = "/1", comparing others: [String], acceptsLoss: Bool = false, through last: UInt64 = 31
    ) throws -> [String] {
        var generator = SeededGenerator(seed: 5)
        let recovery = try OfflineRecovery(
            data: data, comparing: others, address: nil, acceptsLoss: acceptsLoss, fileSystem: disk, using: &generator)
        try recovery.apply(into: "/new", settings: Configuration(id: 1), machine: { Tape() })
        recovery.close()
        #expect(try OfflineRecovery.finish(data: data, into: "/new", fileSystem: disk))
        let snapshots = SnapshotDirectory(directory: try openDirectory(disk, "/new", mode: .existing))
        var contents = SnapshotContents(try snapshots.reader(of: try #require(snapshots.open().manifests.first).id))
        #expect(try contents.all() == state(through: last))
        return recovery.damageNotes
    }

    @Test(
        "One bad bit in each of three logs loses nothing",
        arguments: [[4, 14, 24], [9, 10, 8], [18, 18, 19], [19, 19, 21], [29, 28, 30]] as [[UInt64]])
    func threeLogs(indexes: [UInt64]) throws {
        for (node, index) in zip([1, 2, 3] as [NodeID], indexes) {
            try prepare(node)
            try disk.damage(entry(index), in: "/\(node)")
        }
        #expect(error(.invalidConfiguration) { try recover(comparing: []) }?.message.contains("--compare") == true)
        // After damage in the last frame, nobody can tell what followed.
        let notes = try recover(comparing: ["/2", "/3"], acceptsLoss: indexes[0] > 26)
        #expect(notes.contains { $0.contains("come from node") })
    }

    @Test("A damaged snapshot, a missing segment and a missing vote are filled too", arguments: [false, true])
    func files(fromSnapshot: Bool) throws {
        try prepare(1, purges: true)
        try prepare(2, purges: fromSnapshot)
        disk.damage(try disk.snapshotFile(in: "/1"), at: 50)
        for name in ["vote", "log/0000000000000002.segment"] { disk.setContents(of: "/1/" + name, to: nil) }
        // Without the file `vote`, a lost last segment would not be noticed.
        try recover(comparing: ["/2"], acceptsLoss: true)
    }

    @Test("Entries of two terms are joined only if some copy shows that one follows the other")
    func unproven() throws {
        for (node, index) in [(1, 19), (2, 20)] as [(NodeID, UInt64)] {
            try prepare(node)
            try disk.damage(entry(index), in: "/\(node)")
        }
        let refusal = error(.invalidConfiguration) { try recover(comparing: ["/2"]) }
        #expect(refusal?.message.contains("is damaged after") == true)
    }

    @Test("The snapshot of an outvoted member fills nothing")
    func outvoted() throws {
        for node in [1, 2] as [NodeID] { try prepare(node, purges: true) }
        disk.damage(try disk.snapshotFile(in: "/1"), at: 50)
        try ServingMarks(in: "/2", fileSystem: disk).set(isOutvoted: true)
        _ = error(.corrupt) { try recover(comparing: ["/2"]) }
    }

    @Test("The directory of a member that rejoins is refused while its old data holds more")
    func setAside() throws {
        for (node, index) in [(1, 14), (2, 24)] as [(NodeID, UInt64)] {
            try prepare(node)
            try disk.damage(entry(index), in: "/\(node)")
        }
        var generator = SeededGenerator(seed: 9)
        let data = DamagedData(in: "/2", cluster: "test", node: 2, fileSystem: disk)
        try data.begin(after: RaftError(.corrupt, "bad"), maximumCount: 1, now: 7)
        _ = try data.finish(now: 7, using: &generator)
        #expect(error(.wrongDirectory) { try recover(comparing: ["/2"]) }?.message.contains("/2/damaged/7") == true)
        try recover(comparing: ["/2/damaged/7"])
    }

    @Test("A witness fills nothing, even if only a third directory says that it is one")
    func witness() throws {
        for node in [1, 2] as [NodeID] { try prepare(node) }
        let members = threeVoters.members.map {
            ClusterConfiguration.Member(id: $0.id, address: $0.address, isWitness: $0.id == 2)
        }
        try prepare(3, members: ClusterConfiguration(voters: members))
        for (path, index) in [("/1", 14), ("/3", 24)] as [(String, UInt64)] { try disk.damage(entry(index), in: path) }
        #expect(try recover(comparing: ["/2", "/3"]).allSatisfy { !$0.contains("from node 2") })
    }

    @Test("Covered damage needs no other member")
    func covered() throws {
        try prepare(1, purges: true)
        disk.damage("/1/log/0000000000000002.segment", at: 520)
        #expect(try recover(comparing: []).isEmpty)
    }

    @Test("Entries of another term or another history fill nothing")
    func strangers() throws {
        try prepare(1)
        try prepare(2, term: 1)
        try prepare(3, history: 2)
        try disk.damage(entry(14), in: "/1")
        let refusal = error(.invalidConfiguration) { try recover(comparing: ["/2"]) }
        #expect(refusal != nil && refusal?.message.contains("through 31") == false)
        _ = error(.invalidConfiguration) { try recover(comparing: ["/3"]) }
    }

    @Test("Recovery is refused if the undamaged members are a majority, or one holds more")
    func refused() throws {
        for node in [1, 2, 3] as [NodeID] { try prepare(node) }
        try disk.damage(entry(14), in: "/1")
        #expect(
            error(.invalidConfiguration) { try recover(comparing: ["/2", "/3"]) }?.message.contains("majority") == true)
        try disk.damage(entry(31), in: "/1")
        #expect(error(.invalidConfiguration) { try recover(comparing: ["/2"]) }?.message.contains("holds more") == true)
    }

    @Test("A sole survivor with a damaged end is recovered only if the loss is accepted")
    func damagedEnd() throws {
        try prepare(1)
        try disk.damage(entry(31), in: "/1")
        #expect(error(.invalidConfiguration) { try recover(comparing: []) }?.message.contains("--accept-loss") == true)
        #expect(try recover(comparing: [], acceptsLoss: true, through: 30).contains { $0.contains("may be lost") })
    }

    @Test("Another directory does not excuse a damaged end")
    func damagedEnds() throws {
        for node in [1, 2] as [NodeID] {
            try prepare(node)
            try disk.damage(entry(31), in: "/\(node)")
        }
        let refusal = error(.invalidConfiguration) { try recover(comparing: ["/2"]) }
        #expect(refusal?.message.contains("--accept-loss") == true)
        try recover(comparing: ["/2"], acceptsLoss: true, through: 30)
    }

    @Test("A sole survivor with a gap keeps the entries before it, if the loss is accepted")
    func gap() throws {
        try prepare(1)
        try disk.damage(entry(14), in: "/1")
        let refusal = error(.invalidConfiguration) { try recover(comparing: []) }
        #expect(refusal?.message.contains("recovers the entries through 13@2") == true)
        try recover(comparing: [], acceptsLoss: true, through: 13)
    }

    @Test("The log of an outvoted member continues another member's snapshot")
    func outvotedSource() throws {
        for node in [1, 2] as [NodeID] { try prepare(node, purges: true) }
        try disk.damage(entry(31), in: "/2")
        try ServingMarks(in: "/1", fileSystem: disk).set(isOutvoted: true)
        _ = error(.corrupt) { try recover(comparing: [], acceptsLoss: true) }
        #expect(try recover(comparing: ["/2"]).contains("the snapshot through 15@2 comes from node 2"))
    }

    @discardableResult
    private func setFirstAside() throws -> DamagedData {
        var generator = SeededGenerator(seed: 9)
        let data = DamagedData(in: "/1", cluster: "test", node: 1, fileSystem: disk)
        try data.begin(after: RaftError(.corrupt, "bad"), maximumCount: 1, now: 7)
        _ = try data.finish(now: 7, using: &generator)
        return data
    }

    @Test(
        "Data that was set aside needs no intact peers file, and is not part of a majority", arguments: [false, true])
    func fromSetAside(isAlone: Bool) throws {
        for node in [1, 2] as [NodeID] { try prepare(node) }
        if isAlone { disk.damage("/1/peers", at: 3) }
        try setFirstAside()
        try recover("/1/damaged/7", comparing: isAlone ? [] : ["/2"])
    }

    @Test("Without a peers file, the log says whether old data is of another history", arguments: [1, 2] as [UInt64])
    func otherHistory(history: UInt64) throws {
        func members(_ id: UInt64) throws -> ClusterConfiguration {
            try ClusterConfiguration(voterSets: threeVoters.voterSets, members: threeVoters.members, historyID: id)
        }
        try prepare(1, members: members(1))
        disk.damage("/1/peers", at: 3)
        let kept = try setFirstAside().keepOtherHistories(than: members(history))
        #expect(kept == (history == 1 ? [] : ["/1/damaged/7.kept"]))
    }
}
