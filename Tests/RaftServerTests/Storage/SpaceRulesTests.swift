import Raft
import RaftKeyValue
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
            SpaceRules.announcement(usage, own: own, isChosen: isChosen, me: 1, isLeader: isLeader, members: [1, 2])
                .map { [$0.member, $0.byteCount] }
        }
        #expect(due(usage(0), own: 4 << 30) == nil)
        #expect(due(usage(2 << 30), own: 4 << 30) == [1, 4 << 30])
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
}
