import Logging
import Raft
import TestSupport
import Testing

/// A store whose disk can fail for good.
private final class FailingSnapshotStore: SnapshotStore {
    let hasFailed = Locked(false)
    private let store = MemorySnapshotStore()

    private func check() throws { if hasFailed.withLock({ $0 }) { throw RaftError(.storage, "the disk has failed") } }
    func open() throws -> RecoveredSnapshots { try store.open() }
    func begin(_ origin: SnapshotOrigin) throws -> any SnapshotWriter {
        try check()
        return try store.begin(origin)
    }
    func reader(of id: SnapshotID) throws -> any SnapshotReader {
        try check()
        return try store.reader(of: id)
    }
    func setAside(_ id: SnapshotID) throws { try store.setAside(id) }
    func prune(endingBefore index: LogIndex) throws { try store.prune(endingBefore: index) }
    func close() { store.close() }
}

@Suite("A member that needs a snapshot which the leader cannot make", .live, .timeLimit(.minutes(20)))
struct StrandedMemberTests {
    @Test("It does not count among those that may fail, and the leader hands over to a member that can make one")
    func handsOver() async throws {
        let (network, ids) = (LocalNetwork(), [1, 2, 3] as [NodeID])
        let stores = ids.map { _ in FailingSnapshotStore() }
        let nodes = try zip(ids, stores).map { id, store in
            let loops = NodeLoops.threads(name: "node-\(id)")
            var configuration = Configuration(id: id)
            configuration.electionTimeout = .milliseconds(800)...(.milliseconds(1200))
            configuration.maximumKeptEntries = 0
            return try RaftNode(
                configuration: configuration, machine: Counter(), store: MemoryLogStore(),
                transport: network.transport(for: id, on: loops.loop), loops: loops,
                bootstrap: LocalCluster.members(ids), snapshots: store, peers: MemoryPeerMemory(),
                logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        }
        func until(_ isSo: () -> Bool) async throws { while !isSo() { try await Task.sleep(for: .milliseconds(2)) } }
        for node in nodes { try await node.start() }
        try await until { nodes.contains { $0.status.role == .leader } }
        let at = try #require(nodes.firstIndex { $0.status.role == .leader })
        let leader = nodes[at]
        let behind = (at + 1) % nodes.count
        network.setCut(true, from: ids[at], to: ids[behind])
        _ = try await leader.propose(.init(7))
        let last = try await leader.triggerSnapshot().last.index
        try await until { leader.status.purged >= last }
        stores[at].hasFailed.withLock { $0 = true }
        network.setCut(false, from: ids[at], to: ids[behind])
        var status = leader.status
        try await until {
            status = leader.status
            return status.role != .leader || status.peers.contains { $0.stall != nil }
        }
        // A busy machine may have caused an election.
        if status.role == .leader {
            #expect(status.failureTolerance == 0)
            #expect(status.peers.first { $0.id == ids[behind] }?.stall?.contains("the disk has failed") == true)
        }
        try await until { nodes[behind].status.lastApplied >= last }
        for node in nodes { await node.stop() }
    }
}
