import Logging
import TestSupport
import Testing

@testable import Raft

/// Real nodes in virtual time, whose states are lost at each start and can be falsified.
final class FloorLab {
    struct Sum: InMemoryStateMachine {
        let total: Locked<Int64>
        static let execution = StateMachineExecution.inline
        static let makesSnapshots = true
        var stateDigest: UInt64? { total.withLock { UInt64($0) } }

        func apply(_ command: Counter.Add, at id: LogID) { total.withLock { $0 += command.amount } }
        func snapshot() -> StateSnapshot {
            StateSnapshot { [value = total.withLock { $0 }] in try $0([UInt8(value)]) }
        }
        func restore(_ contents: inout SnapshotContents, through last: LogID) throws {
            let bytes = try contents.all()
            total.withLock { $0 = Int64(bytes[0]) }
        }
    }

    private struct Disk {
        let log: MemoryLogStore
        let snapshots = MemorySnapshotStore()
        let peers = MemoryPeerMemory()
    }

    let loop = ManualLoop()
    private let network = LocalNetwork()
    private var disks: [NodeID: Disk] = [:]
    private(set) var nodes: [NodeID: RaftNode<Sum>] = [:]
    private var totals: [NodeID: Locked<Int64>] = [:]
    private let members: ClusterConfiguration

    init(_ voters: [NodeID] = [1, 2, 3]) throws {
        members = try ClusterConfiguration(voters: voters.map { .init(id: $0, address: "local:\($0)") })
        for id in voters { try start(id) }
        try add(5)
    }

    deinit { for id in nodes.keys { stop(id) } }

    func start(_ id: NodeID, past: StateFloor.Past = .withinLog, isStrict: Bool = true) throws {
        var settings = Configuration(id: id)
        (settings.environment.past, settings.refusesReadsUntilCaughtUp, settings.environment.trustsMajority) = (
            past, isStrict, true
        )
        let disk = disks[id] ?? Disk(log: MemoryLogStore(incarnation: Incarnation(rawValue: id.rawValue)))
        let total = Locked<Int64>(0)
        (disks[id], totals[id]) = (disk, total)
        nodes[id] = try RaftNode(
            configuration: settings, machine: Sum(total: total), store: disk.log,
            transport: network.transport(for: id, on: loop),
            loops: NodeLoops(loop: loop, disk: loop, apply: loop, reads: loop) {},
            bootstrap: members.contains(id) ? members : nil, snapshots: disk.snapshots, peers: disk.peers,
            seed: id.rawValue, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        nodes[id]?.start { #expect($0.failure == nil) }
        loop.run()
    }

    func stop(_ id: NodeID) {
        let node = nodes.removeValue(forKey: id)
        node?.stop { _ in }
        try? wait { node?.status.role == .stopped }
    }

    func wait(at location: SourceLocation = #_sourceLocation, until isDone: () -> Bool) throws {
        for _ in 0..<3000 where !isDone() { loop.advance(.ms(20)) }
        let hasHappened = isDone()
        try #require(hasHappened, sourceLocation: location)
    }

    func leader() throws -> RaftNode<Sum> {
        try wait { nodes.values.contains { $0.status.role == .leader } }
        return try #require(nodes.values.first { $0.status.role == .leader })
    }

    func add(_ amount: Int64) throws {
        try leader().propose(.init(amount), options: ProposalOptions()) { #expect($0.failure == nil) }
        for _ in 0..<10 { loop.advance(.ms(100)) }
    }

    func falsify(_ id: NodeID) { totals[id]?.withLock { $0 += 100 } }

    /// Nil if the node is unavailable.
    func read(_ id: NodeID, _ consistency: ReadConsistency = .local) -> Int64? {
        let answer = Locked<Int64?>(nil)
        nodes[id]?.readState(consistency, timeout: nil) { machine in
            let total = machine.total.withLock { $0 }
            answer.withLock { $0 = total }
        } failure: {
            #expect($0.code == .unavailable)
        }
        loop.run()
        return answer.withLock { $0 }
    }

    func firstAnswer(of id: NodeID) throws -> Int64? {
        try wait { read(id) != nil }
        return read(id)
    }
}

@Suite("A node never answers from the past")
struct StateFloorTests {
    @Test("A node that has lost its state serves only when it has it again, however often it starts")
    func lostState() throws {
        let lab = try FloorLab()
        lab.nodes[3]?.triggerSnapshot { _ in }
        try lab.add(2)
        for id: NodeID in [1, 2] { lab.stop(id) }
        for _ in 0..<2 {
            lab.stop(3)
            try lab.start(3)
            lab.loop.advance(.seconds(5))
            #expect(lab.read(3) == nil && lab.read(3, .atLeast(1)) == nil)
            #expect(lab.nodes[3]?.unavailableReason?.contains("must catch up through entry") == true)
        }
        try lab.start(1)
        #expect(try lab.firstAnswer(of: 3) == 7)
    }

    @Test("A program that has not asked for the floor still reads locally without a leader")
    func ownReads() throws {
        let lab = try FloorLab()
        for id: NodeID in [1, 2, 3] { lab.stop(id) }
        try lab.start(3, isStrict: false)
        #expect(lab.read(3) == 0 && lab.nodes[3]?.gate.refusal?.code == .unavailable)
    }

    @Test("Entries at the end of the log that are never committed do not keep a node from serving")
    func uncommittedEnd() throws {
        let lab = try FloorLab()
        let leader = try lab.leader()
        let (id, others) = (leader.status.id, lab.nodes.keys.filter { $0 != leader.status.id }.sorted())
        for other in others { lab.stop(other) }
        for _ in 0..<30 { leader.propose(.init(1), options: ProposalOptions()) { _ in } }
        lab.loop.run()
        lab.stop(id)
        for other in others { try lab.start(other) }
        try lab.add(1)
        try lab.start(id)
        #expect(try lab.firstAnswer(of: id) == 6)
        #expect(try lab.leader().status.last.index < leader.status.last.index)
    }

    @Test(
        "A sole member needs nobody to serve again",
        arguments: [StateFloor.Past.withinLog, .beyondLog, .served(through: 999)])
    func alone(past: StateFloor.Past) throws {
        let lab = try FloorLab([1])
        lab.stop(1)
        try lab.start(1, past: past)
        #expect(try lab.firstAnswer(of: 1) == 5)
    }

    @Test("A new member begins with what the cluster has")
    func newcomers() throws {
        let lab = try FloorLab()
        try lab.start(4)
        #expect(lab.read(4) == nil)
        try lab.leader().membership.perform(MembershipRequest.add(4, address: "local:4"), timeout: nil) { _ in }
        #expect(try lab.firstAnswer(of: 4) == 5)
    }

    @Test("A joiner that restarts halfway is not taken for the earlier member with its id")
    func halfway() {
        let desk = Desk(FollowerRules(), log: [1, 1], commit: 2, joinedExistingCluster: true)
        _ = desk.state.beginFloor(isFounding: false)
        #expect(desk.step([]).acts.isEmpty)
        desk.state.freshness.note(at: desk.now, index: 9)
        #expect(desk.step([]).acts == [.setGate(.floor(9))])
    }

    @Test("A late initial member does not trust the commit index of a leader that has just restarted")
    func restartedLeader() {
        for (commit, expected) in [(0, nil), (2, nil), (3, 3)] as [(LogIndex, LogIndex?)] {
            let desk = Desk(FollowerRules(), term: 2, log: [1, 1, 2], commit: commit)
            var floor = StateFloor(.founding, logEnd: 0)
            floor.leaderCommit = 0
            _ = floor.lower(desk.state)
            #expect(floor.index == expected)
        }
    }
}
