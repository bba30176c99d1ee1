import Raft
import TestSupport
import Testing

/// Version 1 of ``Orders``.
private struct OldOrders: StateMachine, Codable {
    struct Order: ReplicatedCommand, Codable { var item: String }
    private(set) var counts: [String: Int] = [:]
    mutating func apply(_ order: Order, at id: LogID) -> Int {
        counts[order.item, default: 0] += 1
        return counts[order.item, default: 0]
    }
}

/// Its state is the version for which the last snapshot was made.
private struct SnapshotVersion: StateMachine, Codable {
    private(set) var version: UInt32?
    mutating func apply(_ order: OldOrders.Order, at id: LogID) -> Int { 0 }
    mutating func snapshot(for applicationVersion: UInt32) throws -> StateSnapshot {
        version = applicationVersion
        return try snapshot()
    }
}

/// What the article about upgrades recommends, with two versions of a program in one cluster.
@Suite("A new field of a command, added while the cluster runs", .live, .timeLimit(.minutes(20)))
struct OrdersTests {
    /// What remains of a node when its program is replaced.
    private struct Place {
        let id: NodeID
        let store = MemoryLogStore()
        let peers = MemoryPeerMemory()
        let snapshots = MemorySnapshotStore()
    }

    private let network = LocalNetwork()
    private let loops = NodeLoops.threads(name: "orders")
    private let places = [1, 2, 3].map { Place(id: $0) }

    private func start<Machine: StateMachine>(
        _ machine: sending Machine, version: UInt32, at place: Place
    ) async throws -> RaftNode<Machine> {
        var configuration = Configuration(id: place.id)
        configuration.applicationVersion = version
        let node = try RaftNode(
            configuration: configuration, machine: machine, store: place.store,
            transport: network.transport(for: place.id, on: loops.loop), loops: loops,
            bootstrap: ClusterConfiguration(voters: places.map { .init(id: $0.id, address: "local:\($0.id)") }),
            snapshots: place.snapshots, peers: place.peers)
        try await node.start()
        return node
    }

    /// Orders at whichever node leads.
    private func order(_ order: Orders.Order, _ nodes: [RaftNode<Orders>]) async throws -> Int {
        while true {
            for node in nodes {
                do { return try await node.propose(order) } catch {
                    guard error.code == .notLeader else { throw error }
                }
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    @Test("Members of both versions apply the same; the new field is refused until all run the new one")
    func upgrade() async throws {
        let old = try await start(OldOrders(), version: 1, at: places[2])
        var nodes: [RaftNode<Orders>] = []
        for place in places.prefix(2) {
            nodes.append(try await start(Orders(), version: Orders.version, at: place))
        }
        // The old member must not lead, so that this test can propose new commands.
        while nodes.allSatisfy({ $0.status.role != .leader }) {
            if old.status.role == .leader { try? await old.leadership.transfer(to: 1) }
            try await Task.sleep(for: .milliseconds(20))
        }
        #expect(try await order(.init(item: "tea"), nodes) == 1)
        let refused = await #expect(throws: RaftError.self) {
            try await order(.init(item: "tea", isGift: true), nodes)
        }
        #expect(refused?.code == .unsupportedByMembers && refused?.outcome == .nothingHappened)
        #expect(try await order(.init(item: "tea"), nodes) == 2)
        #expect(try await old.read { $0.counts } == ["tea": 2])

        await old.stop()
        nodes.append(try await start(Orders(), version: Orders.version, at: places[2]))
        for node in nodes { try await node.untilEveryMemberApplies(version: Orders.version) }
        #expect(try await order(.init(item: "tea", isGift: true), nodes) == 3)
        for node in nodes {
            #expect(try await node.read { [$0.counts["tea"], $0.giftCount] } == [3, 1])
        }

        // The way back is closed: the old program would not count the gift.
        await nodes[2].stop()
        let error = await #expect(throws: RaftError.self) {
            try await start(OldOrders(), version: 1, at: places[2])
        }
        #expect(error?.code == .wrongDirectory)
        #expect(error?.message.contains("can apply version 1 of the program's commands") == true)
        for node in nodes { await node.stop() }
    }

    @Test("A snapshot is made for the version that every member has")
    func snapshotVersion() async throws {
        var nodes: [RaftNode<SnapshotVersion>] = []
        for (place, version) in zip(places, [2, 2, 1] as [UInt32]) {
            nodes.append(try await start(SnapshotVersion(), version: version, at: place))
        }
        func versionOfSnapshot(after version: UInt32) async throws -> UInt32? {
            try await nodes[0].untilEveryMemberApplies(version: version)
            // This read waits until the configuration with the version is applied.
            _ = try await nodes[0].read { $0.version }
            _ = try await nodes[0].triggerSnapshot()
            return try await nodes[0].read { $0.version }
        }
        #expect(try await versionOfSnapshot(after: 1) == 1)
        await nodes[2].stop()
        nodes[2] = try await start(SnapshotVersion(), version: 2, at: places[2])
        #expect(try await versionOfSnapshot(after: 2) == 2)
        for node in nodes { await node.stop() }
    }

    @Test("While some member runs the old version, a gift is an ordinary order")
    func fallback() async throws {
        var nodes: [RaftNode<Orders>] = []
        for place in places { nodes.append(try await start(Orders(), version: 1, at: place)) }
        let id = try await nodes[0].untilLeader().id
        let leader = try #require(nodes.first { $0.status.id == id })
        while leader.status.role != .leader { try await Task.sleep(for: .milliseconds(5)) }
        #expect(try await Orders.orderGift("tea", at: leader) == 1)
        #expect(try await leader.read { $0.giftCount } == nil)
        for node in nodes { await node.stop() }
    }
}
