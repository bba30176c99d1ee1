import TestSupport
import Testing

@testable import Raft

@Suite("Of two restores, the later one wins")
struct RepeatedRestoreTests {
    private static let noon: UInt64 = 1_800_000_000_000

    private func list(_ count: Int) throws -> ClusterConfiguration {
        try ClusterConfiguration(voters: (1...UInt64(count)).map { .init(id: NodeID($0), address: "node-\($0):1") })
    }

    private func backup(version: ClusterVersion = .newest, copies: Int = 1) throws -> SnapshotManifest {
        let last = LogID(term: 3, index: 20)
        let configuration = try ClusterConfiguration(
            voterSets: [[1, 2]],
            members: [.init(id: 1, address: "a:1", zone: "x"), .init(id: 2, address: "b:1", zone: "y")],
            policy: .init(durableZones: copies, version: version))
        return SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 1), number: 8), last: last, configuration: configuration,
            configurationID: last, bootstrap: 5, byteCount: 10, checksum: 6, sessionBytes: 0)
    }

    private func plan(
        _ count: Int, after milliseconds: UInt64, of source: SnapshotManifest? = nil, naming others: [UInt64] = []
    ) throws -> RestorePlan {
        var succession = Succession(supersedesSource: true)
        succession.time = Self.noon + milliseconds
        succession.others = others
        return try RestorePlan(
            of: source ?? backup(), cluster: "test", node: 1, members: list(count),
            incarnation: Incarnation(rawValue: milliseconds + 1), attempt: 1, succession)
    }

    /// A snapshot after the first leader has bound the members.
    private func begun(_ plan: RestorePlan) throws -> SnapshotManifest {
        let bound = plan.configuration.binding { Incarnation(rawValue: $0.rawValue + plan.incarnation.rawValue) }
        var manifest = plan.manifest
        manifest.configuration = try ClusterConfiguration(decoding: bound.continuing(nil).encoded)
        return manifest
    }

    private func generation(_ plan: RestorePlan) throws -> ClusterGeneration {
        try begun(plan).configuration.generation(id: plan.mark)
    }

    @Test("Members that are restored at different times belong together, and stop neither each other nor their leader")
    func oneCluster() throws {
        let plans = try [0, 60_000, 120_000].map { try plan(3, after: $0) }
        #expect(Set(plans.map(\.mark)).count == 1 && Set(plans.map(\.id)).count == 1)
        let all = try plans.map { $0.configuration.generation(id: $0.mark) } + [generation(plans[1])]
        #expect(all.allSatisfy { one in !all.contains(where: one.supersedes) })
        #expect(all.allSatisfy { $0.supersedes(ClusterGeneration(id: 5)) })
    }

    @Test("The sizes do not matter", arguments: [1, 3], [1, 3])
    func sizes(earlier: Int, later: Int) throws {
        let first = try generation(plan(earlier, after: 0))
        let second = try generation(plan(later, after: 1))
        #expect(second.supersedes(first) && !first.supersedes(second))
        #expect(ClusterGeneration(id: second.id, records: second.records) == second)
    }

    @Test("A repetition also wins against what was made from the first run")
    func descendant() throws {
        let first = try plan(3, after: 0)
        let child = try generation(plan(1, after: 1000, of: begun(first)))
        let repeated = try generation(plan(3, after: 2000))
        #expect(try child.supersedes(generation(first)))
        #expect(repeated.supersedes(child) && !child.supersedes(repeated))
    }

    @Test("A clock that is behind loses neither against its source nor against a generation that it names")
    func wrongClock() throws {
        let ahead = try plan(3, after: 1_000_000)
        let future = try generation(ahead)
        for plan in try [plan(1, after: 0, of: begun(ahead)), plan(1, after: 0, naming: [future.id])] {
            #expect(try generation(plan).supersedes(future) && !future.supersedes(generation(plan)))
        }
    }

    @Test("A restore wins against one of 0.8.0, also by that release's rule, and leaves a drill alone")
    func earlierRelease() throws {
        let old = ClusterGeneration(id: 9, attempt: 20_261_224, superseded: [5])
        let new = try generation(plan(3, after: 0))
        #expect(new.supersedes(old) && new.attempt > old.attempt && !old.supersedes(new))
        var drill = ClusterGeneration(id: 0x7D11_1D11)
        drill.time = Self.noon + 5
        #expect(!drill.supersedes(new) && !new.supersedes(drill))
    }

    @Test("The id stays while another leader may replace the binding, and while members of 0.8.0 may run")
    func pending() throws {
        let own = try plan(3, after: 0)
        #expect(try begun(own).configuration.generation(id: own.mark, isHistoryCommitted: false).id == own.mark)
        let held = try plan(3, after: 0, of: backup(version: .lowest))
        #expect(try generation(held).id == held.mark && generation(held).attempt == 1)
    }

    @Test("A member that is restored again does not take a member of the first run for its partner")
    func rolling() throws {
        let own = try plan(3, after: 1000)
        let handle = NodeHandle(
            settings: Configuration(id: 1, cluster: "test"), mailbox: MessageQueue(loop: OfflineLoop()),
            peers: MemoryPeerMemory())
        var status = handle.status
        status.configuration = own.configuration
        handle.publish(status, configurationID: own.id, clusterGenerationID: own.mark)
        func hello(_ incarnation: UInt64, _ history: ClusterHistory?) -> Hello {
            var hello = Hello(
                cluster: "test", node: 2, incarnation: Incarnation(rawValue: incarnation), bootstrap: own.mark,
                configuration: history == nil ? own.id : LogID(term: own.id.term.next, index: own.id.index.next),
                history: history)
            hello.versions = handle.hello.versions
            return hello
        }
        _ = handle.admit(hello(7, ClusterHistory(id: 3, isCommitted: true)))
        #expect(handle.admit(hello(8, nil)) == .accepted)
        #expect(handle.admit(hello(9, nil)) != .accepted)
    }

    @Test("The copies stay dormant through restores and recoveries, at every cluster version")
    func copies() throws {
        let restored = try begun(plan(1, after: 0, of: backup(version: .lowest, copies: 2)))
        var survivor = Survivor(
            cluster: "test", node: 1, incarnation: Incarnation(rawValue: 1), hardState: HardState(),
            last: restored.last,
            snapshot: nil, configuration: try backup(copies: 2).configuration, configurationID: restored.last)
        survivor.generation = 5
        let recovered = try RecoveryPlan(of: survivor, incarnation: Incarnation(rawValue: 2), mark: 6).configuration
        for configuration in try [restored.configuration, plan(3, after: 1, of: restored).configuration, recovered] {
            #expect(configuration.policy.durableZones == 1 && configuration.policy.dormantZones == 2)
        }
        #expect(restored.configuration.policy.version == .lowest && restored.configuration.removed.isEmpty)
    }
}
