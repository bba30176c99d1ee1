import TestSupport
import Testing

@testable import Raft

@Suite("Which generations a new one supersedes")
struct SuccessionTests {
    private let members: ClusterConfiguration
    /// That of generation 5, which has superseded generation 4.
    private let old: ClusterConfiguration
    private let last = LogID(term: 3, index: 20)

    init() throws {
        members = try ClusterConfiguration(voters: [.init(id: 1, address: "a:1"), .init(id: 2, address: "b:1")])
        old = try ClusterConfiguration(
            voterSets: members.voterSets, members: members.members,
            removed: [.init(ancestor: 4)]
        ).recording(GenerationStart(index: 9, isRestore: true), applicationVersion: 3)
    }

    private func restore(_ succession: Succession, attempt: UInt64 = 1) throws -> RestorePlan {
        let source = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 1), number: 8), last: last, configuration: old,
            configurationID: last, bootstrap: 5, byteCount: 10, checksum: 6, sessionBytes: 0)
        return try RestorePlan(
            of: source, cluster: "test", node: 1, members: members, incarnation: Incarnation(rawValue: 2),
            attempt: attempt, succession)
    }

    private func recover(_ succession: Succession) throws -> RecoveryPlan {
        var survivor = Survivor(
            cluster: "test", node: 1, incarnation: Incarnation(rawValue: 1), hardState: HardState(), last: last,
            snapshot: nil, configuration: old, configurationID: last)
        survivor.generation = 5
        return try RecoveryPlan(
            of: survivor, incarnation: Incarnation(rawValue: 2), mark: 6, gap: nil, succession: succession)
    }

    @Test("A successor inherits the list of its source, and a drill inherits nothing", arguments: [false, true])
    func ancestors(isDrill: Bool) throws {
        var succession = Succession(supersedesSource: !isDrill)
        if !isDrill { succession.others = [7, 4] }
        for new in [try restore(succession).configuration, try recover(succession).configuration] {
            #expect(new.ancestors == (isDrill ? [] : [7, 5, 4]) && new.generationStart == nil)
        }
    }

    @Test("Members that are restored with different options are different clusters")
    func marks() throws {
        var all = [Succession](repeating: Succession(supersedesSource: false), count: 5)
        all[1].supersedesSource = true
        all[2].others = [7]
        all[3].revisionFloor = 100
        all[4].indexFloor = 100
        #expect(Set(try all.map { try restore($0).mark }).count == 5)
    }

    @Test("A higher attempt supersedes earlier restores and recoveries that it does not know")
    func attempts() throws {
        func generation(_ id: UInt64, _ configuration: ClusterConfiguration) -> ClusterGeneration {
            configuration.generation(id: id)
        }
        func restored(_ succession: Succession, attempt: UInt64) throws -> ClusterGeneration {
            let plan = try restore(succession, attempt: attempt)
            return generation(plan.mark, plan.configuration)
        }
        var replacing = Succession(supersedesSource: true)
        let (first, second) = (try restored(replacing, attempt: 1), try restored(replacing, attempt: 2))
        let recovered = generation(6, try recover(replacing).configuration)
        #expect(second.supersedes(first) && second.supersedes(recovered) && !second.supersedes(second))
        #expect(!first.supersedes(second) && !first.supersedes(recovered) && !recovered.supersedes(first))
        let aside = try restored(Succession(supersedesSource: false), attempt: 3)
        #expect(!aside.supersedes(first) && !second.supersedes(aside))
        replacing.others = [second.id]
        let naming = try restored(replacing, attempt: 1)
        #expect(naming.supersedes(second) && !second.supersedes(naming))
    }

    @Test("An attempt passes on to later generations, however many, and only a higher one supersedes them")
    func inherited() throws {
        var (configuration, id) = (members, UInt64(1))
        func next(from source: (ClusterConfiguration, UInt64), attempt: UInt64) throws -> ClusterConfiguration {
            let records = Succession(supersedesSource: true).successor(of: source.0, source.1, attempt: attempt)
                .asRemoved
            return try ClusterConfiguration(voterSets: members.voterSets, members: members.members, removed: records)
        }
        for attempt: UInt64 in [1, 3, 1, 1, 2] {
            (configuration, id) = (try next(from: (configuration, id), attempt: attempt), id + 1)
        }
        let last = configuration.generation(id: id)
        #expect(last == ClusterGeneration(id: 6, attempt: 3, superseded: [5, 4, 3, 2, 1]))
        for attempt: UInt64 in [3, 4] {
            let again = try next(from: (members, 1), attempt: attempt).generation(id: 9)
            #expect(again.supersedes(last) == (attempt == 4) && !last.supersedes(again))
        }
    }

    @Test("The recovery of a drill is a drill")
    func recoveredDrill() throws {
        var survivor = try recover(Succession(supersedesSource: true)).survivor
        survivor.generation = 0x7D11_1D11
        let plan = try RecoveryPlan(
            of: survivor, incarnation: Incarnation(rawValue: 2), mark: 6, gap: nil,
            succession: Succession(supersedesSource: true))
        #expect(Succession.isDrill(plan.mark))
    }

    @Test("The records of a generation are no removed members, and outlast changes and the disk")
    func records() throws {
        let restored = try restore(Succession(supersedesSource: true), attempt: 2).configuration
        let bound = restored.binding { Incarnation(rawValue: $0.rawValue) }.continuing(nil)
        guard case .next(let changed) = MembershipChange.made([[1]], bound, without: [2]) else {
            throw Unexpected("the change was refused")
        }
        let read = try ClusterConfiguration(decoding: changed.encoded)
        #expect(read.removed.map(\.id) == [2])
        #expect(read.generation(id: 6) == ClusterGeneration(id: 6, attempt: 2, superseded: [5, 4]))
    }

    @Test("A log begins above the earlier attempts, and above its floor")
    func indexes() throws {
        var succession = Succession(supersedesSource: false)
        let starts = try (1...100).map { try restore(succession, attempt: $0).id.index.rawValue }
        #expect(zip(starts, starts.dropFirst()).allSatisfy { $0 + IndexGap.minimum <= $1 })
        #expect(try restore(succession, attempt: .max).id.index.rawValue < 1 << 43)
        let superseding = try restore(Succession(supersedesSource: true)).id.index.rawValue
        #expect(starts[0] + 1 << 37 < superseding && superseding + 1 << 37 < starts[1])
        succession.indexFloor = 1 << 50
        #expect(try min(restore(succession).id.index, recover(succession).id.index).rawValue > 1 << 50)
        succession.indexFloor = .max
        #expect(throws: RaftError.self) { try restore(succession) }
    }

    @Test("A node believes only a member with data, and only about its own generation")
    func meeting() throws {
        let handle = NodeHandle(
            settings: Configuration(id: 1, cluster: "test"), mailbox: MessageQueue(loop: OfflineLoop()),
            peers: MemoryPeerMemory())
        var status = handle.status
        status.configuration = try ClusterConfiguration(
            voters: members.members + [.init(id: 3, address: "c:1", isWitness: true)])
        handle.publish(status, configurationID: last, clusterGenerationID: 5)
        let met = Locked<[NodeID]>([])
        handle.successors.set { peer in met.withLock { $0.append(peer) } }
        handle.meet(2, of: ClusterGeneration(id: 6, superseded: [4]))
        for peer: NodeID in [2, 3, 9] { handle.meet(peer, of: ClusterGeneration(id: 6, superseded: [4, 5])) }
        #expect(met.withLock { $0 } == [2])
    }

    @Test(
        "A node that was restored alone believes a stranger, and one that was bootstrapped alone does not",
        arguments: [false, true])
    func meetingAlone(isRestored: Bool) throws {
        let handle = NodeHandle(
            settings: Configuration(id: 1, cluster: "test"), mailbox: MessageQueue(loop: OfflineLoop()),
            peers: MemoryPeerMemory())
        var status = handle.status
        status.configuration = try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")])
        let start = LogID(term: 1, index: LogIndex(isRestored ? IndexGap.minimum + 1 : 1))
        handle.publish(status, configurationID: start, clusterGenerationID: 5)
        let met = Locked<[NodeID]>([])
        handle.successors.set { peer in met.withLock { $0.append(peer) } }
        handle.meet(2, of: ClusterGeneration(id: 6, superseded: [5]))
        #expect(met.withLock { $0 } == (isRestored ? [2] : []))
    }

    @Test("Removed members do not displace the records of the generation")
    func kept() {
        let gone = (10..<20).map { ClusterConfiguration.Removed(id: NodeID($0), incarnation: nil) }
        #expect((old.records + gone).limited(to: 4) == old.records + gone.suffix(2))
    }
}
