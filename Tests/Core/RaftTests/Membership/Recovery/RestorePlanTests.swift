import Raft
import Testing

@Suite("Starting a member from a saved snapshot")
struct RestorePlanTests {
    private static let old = try! ClusterConfiguration(
        voterSets: [[1, 2, 3], [1, 3, 4]],
        members: [1, 2, 3, 4].map {
            .init(
                id: NodeID($0), address: "old\($0):1", incarnation: Incarnation(rawValue: 100 + $0),
                preference: $0 == 1 ? .preferred : .ordinary)
        }, leaving: [2], removed: [.init(id: 9, incarnation: nil)], leaseWindow: .seconds(1))
    private static let source = SnapshotManifest(
        id: SnapshotID(builder: Incarnation(rawValue: 101), number: 8), last: LogID(term: 4, index: 20),
        configuration: old, configurationID: LogID(term: 3, index: 9), bootstrap: 5, byteCount: 10, checksum: 6,
        sessionBytes: 4)

    private static func list(_ ids: UInt64..., host: String = "new") throws -> ClusterConfiguration {
        try ClusterConfiguration(voters: ids.map { .init(id: NodeID($0), address: "\(host)\($0):1") })
    }

    private static func plan(
        _ source: SnapshotManifest = source, node: NodeID = 1, members: ClusterConfiguration? = nil,
        cluster: String = "test", lifetime: UInt64 = 201, attempt: UInt64 = 1
    ) throws -> RestorePlan {
        try RestorePlan(
            of: source, cluster: cluster, node: node, members: try members ?? list(1, 2, 3),
            incarnation: Incarnation(rawValue: lifetime), attempt: attempt)
    }

    @Test(
        "The log continues far behind the snapshot, in a new term, with the state, the sessions and the given members"
    )
    func begins() throws {
        let plan = try Self.plan()
        // No index of the old cluster is used again, however long that cluster went on after the snapshot.
        #expect(plan.id.term == 5 && plan.id.index > 1_000_000_000_000)
        #expect(plan.hardState == HardState(currentTerm: 5))
        let manifest = plan.manifest
        #expect(manifest.last == plan.id && manifest.configurationID == plan.id)
        #expect(manifest.byteCount == 10 && manifest.checksum == 6 && manifest.sessionBytes == 4)
        #expect(manifest.id == SnapshotID(builder: Incarnation(rawValue: 201), number: 1))
        // No member of the old cluster remains.
        #expect(try manifest.configuration == Self.list(1, 2, 3))
        #expect(manifest.bootstrap == plan.mark && plan.mark != 5)
    }

    @Test("Members that are restored separately form one cluster and differ only in their incarnation")
    func identical() throws {
        let plans = try [1, 2, 3].map { try Self.plan(node: NodeID($0), lifetime: 200 + $0) }
        #expect(Set(plans.map(\.mark)).count == 1 && Set(plans.map(\.id)).count == 1)
        #expect(Set(plans.map(\.configuration)).count == 1 && Set(plans.map(\.incarnation)).count == 3)
    }

    @Test("Another file, member list, name or attempt gives another cluster with other indexes")
    func marks() throws {
        var marks: Set<UInt64> = [try Self.plan().mark, 5]
        var entries: Set<LogID> = [try Self.plan().id]
        func expectAnother(_ plan: RestorePlan) {
            #expect(marks.insert(plan.mark).inserted)
            #expect(entries.insert(plan.id).inserted)
        }
        expectAnother(try Self.plan(attempt: 2))
        var other = Self.source
        other.id = SnapshotID(builder: other.id.builder, number: 9)
        expectAnother(try Self.plan(other))
        other = Self.source
        other.checksum = 7
        expectAnother(try Self.plan(other))
        other = Self.source
        other.bootstrap = 6
        expectAnother(try Self.plan(other))
        expectAnother(try Self.plan(members: Self.list(1, 2)))
        expectAnother(try Self.plan(members: Self.list(1, 2, 3, 4)))
        expectAnother(try Self.plan(members: Self.list(1, 2, 3, host: "old")))
        expectAnother(try Self.plan(cluster: "tests"))
        expectAnother(try Self.plan(cluster: "tes"))
        // So does a bootstrap with the same list.
        #expect(try marks.insert(Self.list(1, 2, 3).bootstrapID).inserted)
    }

    @Test("It is refused for an unlisted node, for members without a vote, and if no index can follow")
    func refused() throws {
        func expectRefusal(_ reason: String, _ plan: () throws -> RestorePlan) throws {
            let error = #expect(throws: RaftError.self) { try plan() }
            #expect(error?.code == .invalidConfiguration)
            #expect(error?.message.contains(reason) == true, "\(error?.message ?? "")")
        }
        try expectRefusal("do not name node 4") { try Self.plan(node: 4) }
        try expectRefusal("more than a list of voters") { try Self.plan(members: Self.old) }
        let members = try Self.list(1, 2, 3).members
        let learner = try ClusterConfiguration(voterSets: [[1, 2]], members: members)
        try expectRefusal("more than a list of voters") { try Self.plan(members: learner) }
        var last = Self.source
        last.last = LogID(term: 4, index: LogIndex(.max / 2))
        try expectRefusal("no entry can follow") { try Self.plan(last) }
        last.last = LogID(term: Term(.max - 1), index: 20)
        try expectRefusal("no entry can follow") { try Self.plan(last) }
        try expectRefusal("must not be 0") { try Self.plan(lifetime: 0) }
    }
}
