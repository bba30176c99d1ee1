import Raft
import RaftSimulation
import Testing

@testable import RaftStorage

@Suite("Damage in the log of a host")
struct SharedDamageTests {
    private let hurt = Incarnation(rawValue: 0x1234_5678_9ABC)
    private let other = Incarnation(rawValue: 0xFEDC_BA98_7654)

    private func entry(_ index: UInt64, of replica: Incarnation) -> EntryBatch {
        entries(LogIndex(index), term: 1, sizes: [replica == hurt ? 300 : 310])
    }

    private func open(_ rig: ScrubRig) throws -> SharedLog {
        rig.disk.killProcess()
        let log = try SharedLog(
            directory: try openDirectory(rig.disk, cluster: SharedLog.identity(of: "test")), maximumBytes: 32 << 10,
            loop: rig.loop, disk: rig.loop, preparation: nil)
        try log.open(.init(failed: { Issue.record($0) }, crowded: { _ in }))
        return log
    }

    /// Two groups with ten entries each, which share their frames.
    private func written(_ rig: ScrubRig) throws -> SharedLog {
        let log = try open(rig)
        for replica in [hurt, other] { log.begin(replica, of: "g\(replica)", founding: nil) { _ in } }
        for index in 1...10 as ClosedRange<UInt64> {
            for replica in [hurt, other] {
                ReplicaStore(log, replica).write([.append(entry(index, of: replica))]) { _ in }
            }
            rig.run()
        }
        return log
    }

    /// Scrubs, expects that the files and the other group are whole, and starts again.
    private func scrub(_ log: SharedLog, _ rig: ScrubRig, node: ObedientNode? = nil) throws -> SharedLog {
        let scrubber = Scrubber(log, interval: ScrubRig.interval) { [hurt] in
            [hurt: .init(node: node, snapshots: node?.snapshots ?? log.snapshots(of: hurt))]
        }
        scrubber.start(on: rig.loop, disk: rig.loop) { _ in }
        rig.run()
        scrubber.stop()
        #expect(scrubber.counts.foundCount == 1 && scrubber.counts.repairedCount == 1)
        let again = try open(rig)
        #expect(again.log.damage == nil && again.damage(of: other) == nil)
        for index in 1...10 as ClosedRange<UInt64> {
            #expect(
                try again.read(of: other, from: LogIndex(index), through: 10, maximumBytes: 1)
                    == entry(index, of: other))
        }
        return again
    }

    @Test(
        "A damaged entry costs only its replica, which stays stopped until it is replaced",
        arguments: [4, 10] as [UInt64], [false, true])
    func confined(index: UInt64, restarts: Bool) throws {
        let rig = ScrubRig()
        let first = try written(rig)
        try rig.disk.damage(entry(index, of: hurt))
        let log = try scrub(restarts ? open(rig) : first, rig)
        #expect(log.damage(of: hurt)?.code == .corrupt)
        #expect(log.header(of: hurt)?.last.index == LogIndex(index - 1))
        _ = try log.setAside(hurt, cluster: "test", reason: "damaged")
        log.end(hurt, of: "g\(hurt)", .left) { _ in }
        rig.run()
        #expect(try open(rig).damage(of: hurt) == nil)
    }

    @Test("It costs nothing if an intact snapshot covers it", arguments: [3, 4] as [UInt64], [true, false])
    func covered(through index: UInt64, isIntact: Bool) throws {
        let rig = ScrubRig()
        try written(rig).snapshots(of: hurt).add(through: entry(index, of: hurt).last)
        try rig.disk.damage(entry(4, of: hurt))
        if !isIntact { rig.disk.damage(try rig.disk.snapshotFile(), at: 50) }
        let log = try scrub(open(rig), rig)
        #expect((log.damage(of: hurt) == nil) == (index == 4 && isIntact))
        #expect(try log.read(of: hurt, from: 5, through: 10, maximumBytes: 1 << 20).count == 6)
    }

    @Test("A running replica loses nothing", arguments: [false, true])
    func running(vanishes: Bool) throws {
        let rig = ScrubRig()
        let first = try written(rig)
        let node = ObedientNode(ReplicaStore(first, hurt), first.snapshots(of: hurt), last: entry(10, of: hurt).last)
        if vanishes { try rig.disk.remove(secondSegment) } else { try rig.disk.damage(entry(10, of: hurt)) }
        let log = try scrub(first, rig, node: node)
        #expect(log.damage(of: hurt) == nil && log.header(of: hurt)?.last.index == 10)
    }

    @Test(
        "A host without its vote file or newest segment gives the advice for hosts",
        arguments: ["vote", "log/" + Segment.name(of: 3)])
    func advice(name: String) throws {
        let rig = ScrubRig()
        try written(rig).close()
        try rig.disk.remove("/data/" + name)
        let refusal = try #require(error(.corrupt) { _ = try open(rig) }).message
        rig.disk.killProcess()
        let findings = try DirectoryCheck(directoryPath, fileSystem: rig.disk).findings.filter { $0.state == .damaged }
        #expect(!findings.isEmpty)
        for text in [refusal] + findings.map(\.text) {
            #expect(text.contains("replace-host 1 1") && !text.contains("new id"))
        }
    }
}
