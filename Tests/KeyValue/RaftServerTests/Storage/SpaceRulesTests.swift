import Foundation
import Raft
import RaftKeyValue
import TestSupport
import Testing

@testable import RaftServer

@Suite("Disk space of a node")
struct SpaceRulesTests {
    private func usage(_ byteCount: Int, quotas: [UInt64: Int] = [:]) -> StateUsage {
        var usage = StateUsage()
        usage.byteCount = byteCount
        usage.quotas = quotas.map { MemberQuota(member: $0, byteCount: UInt64($1)) }
        return usage
    }

    @Test("A state that has shrunk to less than half gets one snapshot, and one that grows again at once gets none")
    func snapshots() {
        var rules = SpaceRules(shrinkageBytes: 100)
        let sizes = [1000, 400, 400, 900, 600, 400, 400, 400, 400, 400, 400, 150, 150, 150, 60, 60, 60]
        let due = sizes.indices.filter { rules.wantsSnapshot(usage(sizes[$0]), snapshotBytes: 0) }
        #expect(due == [7, 13])
    }

    @Test("After a start, a snapshot that is much larger than the state is replaced")
    func start() {
        var rules = SpaceRules(shrinkageBytes: 100)
        #expect((0..<6).count { _ in rules.wantsSnapshot(usage(10), snapshotBytes: 1000) } == 1)
    }

    @Test(
        "A member announces a quota that may matter, or that has changed, and the leader removes those of former members"
    )
    func announcements() {
        func due(_ usage: StateUsage, own: Int?, isChosen: Bool = false, isLeader: Bool = false) -> [UInt64]? {
            let own = own.map { MemberQuota(member: 1, byteCount: UInt64($0)) }
            return SpaceRules.announcement(usage, own: own, isChosen: isChosen, isLeader: isLeader, voters: [1, 2])
                .map { [$0.member, $0.byteCount] }
        }
        #expect(due(usage(0), own: 4 << 30) == nil)
        #expect(due(usage(32 << 20), own: 4 << 30) == [1, 4 << 30])
        #expect(due(usage(0), own: 4 << 30, isChosen: true) == [1, 4 << 30])
        #expect(due(usage(0), own: 1600) == [1, 1600])
        #expect(due(usage(0, quotas: [1: 1590]), own: 1600) == nil)
        #expect(due(usage(0, quotas: [1: 1590]), own: 1600, isChosen: true) == [1, 1600])
        #expect(due(usage(0, quotas: [1: 1600]), own: 4 << 30) == [1, 4 << 30])
        #expect(due(usage(0, quotas: [3: 1600]), own: nil) == nil)
        #expect(due(usage(0, quotas: [3: 1600]), own: nil, isLeader: true) == [3, 0])
    }

    @Test("The default quota is about an eighth of the disk, and the sizes of the log shrink with a small one")
    func budget() {
        #expect([400 << 20, 10 << 30].map { DiskBudget(diskBytes: $0).quota >> 20 } == [34, 1264])
        var (small, large) = (Configuration(id: 1), Configuration(id: 1))
        DiskBudget(diskBytes: 400 << 20).fit(&small)
        DiskBudget(diskBytes: nil).fit(&large)
        #expect(small.snapshotPolicy.logBytes == 17 << 20 && small.maximumHeldBytes == 34 << 20)
        #expect(large.snapshotPolicy.logBytes == 256 << 20 && large.maximumHeldBytes == 1 << 30)
    }

    @Test("A learner announces nothing, and a voter replaces one of an older version")
    func learners() {
        let own = MemberQuota(member: 1, byteCount: 1600, historyBytes: 800)
        func due(_ quotas: [UInt64: Int], voters: [NodeID]) -> MemberQuota? {
            SpaceRules.announcement(usage(0, quotas: quotas), own: own, isChosen: true, isLeader: false, voters: voters)
        }
        #expect(due([:], voters: [2]) == nil)
        #expect(due([1: 1600], voters: [1]) == own)
    }

    @Test("A member that rejoins keeps its quota, so that the same disk gets its vote back")
    func returning() {
        let state = usage(150 << 20, quotas: [3: 160 << 20])
        #expect(
            SpaceRules.announcement(state, own: nil, isChosen: false, isLeader: true, voters: [1, 2], returning: [3])
                == nil)
        #expect(SpaceRules.neededQuota(state, own: 1 << 30) <= 160 << 20)
    }

    @Test("A new voter needs room above the state, but never more than the smallest voter has")
    func needed() {
        let needed = [0, 40, 140, 155, 170].map {
            SpaceRules.neededQuota(usage($0 << 20, quotas: [2: 160 << 20]), own: 1 << 30) >> 20
        }
        #expect(needed == [0, 50, 150, 156, 150])
    }

    @Test("Files that were set aside are not part of the disk that is divided")
    func leftovers() throws {
        let directory = try TemporaryDirectory(isInMemory: true)
        for name in ["damaged/1/log/a", "snapshots/1.snapshot.broken", "snapshots/2.snapshot", "log/b.broken"] {
            let url = URL(fileURLWithPath: directory.file("data/" + name))
            try FileManager.default.createDirectory(
                at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data(repeating: 1, count: 1 << 16).write(to: url)
        }
        #expect(DiskBudget(of: directory.file("data")).leftoverBytes == 2 << 16)
        #expect(DiskBudget(diskBytes: 400 << 20, leftoverBytes: 80 << 20).quota == 24 << 20)
    }
}
