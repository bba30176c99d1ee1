import Raft
import RaftSimulation
import TestSupport
import Testing

@testable import RaftStorage

@Suite("Scrubbing the directory of a running node")
struct ScrubberTests {
    private static let vote = HardState(currentTerm: 3, votedFor: 2)
    private static let last = LogID(term: 1, index: 10)

    /// Ten entries in three segments, and a fourth segment that is unused.
    private struct Running {
        let rig = ScrubRig()
        let store: OpenLog
        let node: ObedientNode
        let scrubber: Scrubber

        init() throws {
            store = try OpenLog(rig.disk, preparation: rig.loop)
            try store.log.write([.hardState(vote)])
            for index in 1...10 as ClosedRange<UInt64> {
                try store.log.write([.append(entries(LogIndex(index), term: 1, sizes: [700]))])
            }
            rig.run()
            let peers = try store.directory.peers()
            try peers.remember(Incarnation(rawValue: 5), of: 2)
            try SkippedEntries.write([last], directoryPath, rig.disk)
            node = ObedientNode(store.log, SnapshotDirectory(directory: store.directory), last: last)
            scrubber = Scrubber(store.log, node.snapshots, peers, of: node, interval: ScrubRig.interval)
            scrubber.start(on: rig.loop, disk: rig.loop) { _ in }
        }
    }

    @Test("A pass takes its interval, and neither writes nor purges look like damage")
    func healthy() throws {
        let it = try Running()
        for index in 11...60 as ClosedRange<UInt64> {
            let entry = entries(LogIndex(index), term: 1, sizes: [700])
            try it.store.log.write([.append(entry)] + (index % 7 == 0 ? [.purge(through: entry.last)] : []))
            it.rig.run(for: .seconds(1))
        }
        #expect((4...6).contains(it.scrubber.counts.passCount) && it.scrubber.counts.foundCount == 0)
    }

    @Test(
        "A damaged or missing file is replaced",
        arguments: ["vote", "identity", "peers", "skipped", "snapshot"] + (1...4).map { "log/" + Segment.name(of: $0) },
        [false, true])
    func replaced(name: String, vanishes: Bool) throws {
        let it = try Running()
        let disk = it.rig.disk
        if name == "snapshot" { it.node.triggerSnapshot { _ in } }
        let path = name == "snapshot" ? try disk.snapshotFile() : "/data/" + name
        if vanishes { try disk.remove(path) } else { disk.damage(path, at: name.hasPrefix("log") ? 700 : 30) }
        it.rig.run()
        #expect(it.scrubber.counts.foundCount == 1 && it.scrubber.counts.repairedCount == 1)
        let (vote, entry) = (HardState(currentTerm: 4), entries(11, term: 4, sizes: [9]))
        try it.store.log.write([.hardState(vote), .append(entry)])
        it.store.close()
        #expect(try DirectoryCheck(directoryPath, fileSystem: disk).findings.allSatisfy { $0.state == .whole })
        let again = try OpenLog(disk)
        #expect(again.recovered.hardState == vote && again.recovered.last == entry.last)
        #expect(try again.directory.peers().count == 1 && again.directory.skippedEntries() == [Self.last])
    }

    @Test("A directory that is mounted over that of a running node is not repaired, and the node stops")
    func lateMount() throws {
        let (it, other) = (try Running(), SimulatedFileSystem())
        try openDirectory(other, seed: 99).close()
        for (path, bytes) in other.snapshot() where !bytes.isEmpty { it.rig.disk.setContents(of: path, to: bytes) }
        let before = it.rig.disk.snapshot()
        it.rig.run()
        #expect(it.rig.disk.snapshot() == before)
        #expect(it.node.status.stopReason?.code == .wrongDirectory)
    }

    @Test("A damaged segment stays until a snapshot has been read back intact")
    func verifiesFirst() throws {
        let it = try Running()
        it.node.afterBuild = { [disk = it.rig.disk] in disk.damage($0, at: 50) }
        it.rig.disk.damage(firstSegment, at: 700)
        it.rig.run()
        #expect(it.rig.disk.contents(of: firstSegment) != nil && it.scrubber.counts.repairedCount == 0)
        it.node.afterBuild = { _ in }
        it.rig.run()
        #expect(it.rig.disk.contents(of: firstSegment) == nil && it.node.snapshots.current.count == 1)
    }

    @Test("A power cut at any moment of a repair loses nothing")
    func powerCuts() throws {
        for moment in 0..<100 {
            let it = try Running()
            it.node.triggerSnapshot { _ in }
            it.rig.disk.damage("/data/log/" + Segment.name(of: 3), at: 700)
            it.rig.disk.damage("/data/vote", at: 30)
            it.rig.disk.stop(afterChanges: moment)
            it.rig.run()
            var generator = SeededGenerator(seed: UInt64(moment))
            it.rig.disk.crash(using: &generator)
            let found = try OpenLog(it.rig.disk).recovered
            #expect(found.last == Self.last && found.hardState == Self.vote, "after \(moment) changes")
            if it.scrubber.counts.repairedCount == 2 { return }
        }
        Issue.record("the repair never ended")
    }

    @Test("Without a good source the node stops as corrupt", arguments: ["no snapshots", "uncommitted", "no folder"])
    func hopeless(reason: String) throws {
        let it = try Running()
        it.rig.disk.damage(firstSegment, at: 700)
        switch reason {
        case "no snapshots": it.node.makesSnapshots = false
        case "uncommitted":
            (it.node.status.role, it.node.status.commitIndex, it.node.status.lastApplied) = (.leader, 0, 0)
        default:
            for name in try it.rig.disk.list("/data/log") { try it.rig.disk.remove("/data/log/" + name) }
            try it.rig.disk.remove("/data/log")
        }
        it.rig.run(for: .seconds(90))
        #expect(it.node.status.stopReason?.corruption == .lostEntries)
    }
}
