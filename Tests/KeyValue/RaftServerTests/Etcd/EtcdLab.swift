import NIOCore
import NIOPosix
import Raft
import RaftClient
import RaftEtcd
import RaftKeyValue
import RaftProcess
import RaftStorage
import RaftTransport
import TestSupport

@testable import RaftServer

/// A member of a cluster, by default the only one, with a store for clients of etcd.
struct EtcdLab {
    let directory: TemporaryDirectory
    let loops: NodeLoops
    let node: RaftNode<KeyValueMachine>
    let front: KeyValueFrontend
    let store: EtcdStore
    let caller: EtcdCaller
    /// The methods that the store has called at the leader. All of these calls fail, because there is no such node.
    let leaderCalls = Locked<[String]>([])
    /// Moves the clock of the services, but not that of the node.
    let skippedTime = Locked(Duration.zero)

    /// - Parameters:
    ///   - voters: with more than one, the node may have no leader yet.
    ///   - others: the preference of all but member 1.
    ///   - version: that of the commands.
    init(
        id: NodeID = 1, of voters: [NodeID] = [1], on network: LocalNetwork = LocalNetwork(),
        longReads: LargeWork = LargeWork(on: MultiThreadedEventLoopGroup.singleton.next()),
        maximumValueBytes: Int = 100, others: LeadershipPreference = .never, witness: NodeID? = nil,
        version: UInt32 = KeyValueCommand.newestVersion
    ) async throws {
        directory = try TemporaryDirectory()
        let loops = NodeLoops.threads()
        self.loops = loops
        let relay = StateEventRelay()
        let machine = try KeyValueMachine(directory: directory.file("state"))
        machine.observer = { relay.notify($0) }
        let published = machine.published
        var configuration = Configuration(onServer: id, cluster: "raft")
        configuration.applicationVersion = version
        node = try RaftNode(
            configuration: configuration, machine: machine, store: MemoryLogStore(),
            transport: network.transport(for: id, on: loops.loop), loops: loops,
            bootstrap: try ClusterConfiguration(
                voters: voters.map {
                    .init(
                        id: $0, address: "local:\($0)", preference: $0 == 1 ? .ordinary : others,
                        isWitness: $0 == witness)
                }), snapshots: nil, peers: MemoryPeerMemory())
        let limits = KeyValueFrontend.Limits(
            ProcessSettings(.server, Configuration(id: 1)))
        let watchLoop = MultiThreadedEventLoopGroup.singleton.next()
        front = KeyValueFrontend(node: node, published, limits, watchLoop: watchLoop, longReads: longReads) {
            [skippedTime] in loops.loop.now + skippedTime.withLock { $0 }
        }
        relay.set(front)
        store = EtcdStore(
            node: node, front, cluster: "c", maximumValueBytes: maximumValueBytes, on: watchLoop
        ) { [leaderCalls] method, _, _, _, completion in
            leaderCalls.withLock { $0.append(method.name) }
            completion(.failure(RPCStatus(RaftError(.unknownNode, "it is not a member"))))
        }
        caller = EtcdCaller(try Principal(cluster: "c", role: .client, name: "a"), timeout: .seconds(30))
        try await node.start()
        guard voters == [id] else { return }
        _ = try await node.untilLeader(within: .seconds(60))
        // Only then does the cluster accept every command.
        while node.status.applicationVersion < version {
            try await Task.sleep(for: .milliseconds(1))
        }
    }

    /// A leader and a follower that accept every command.
    static func pair(others: LeadershipPreference = .never) async throws -> [EtcdLab] {
        let network = LocalNetwork()
        let labs = [
            try await EtcdLab(id: 1, of: [1, 2], on: network, others: others),
            try await EtcdLab(id: 2, of: [1, 2], on: network, others: others),
        ]
        while labs.contains(where: { $0.node.status.applicationVersion < KeyValueCommand.newestVersion }) {
            try await Task.sleep(for: .milliseconds(1))
        }
        // A follower learns its floor from a heartbeat, which may come after the entries.
        try await eventually("both serve") { labs.allSatisfy(\.node.gate.isOpen) }
        return labs
    }

    func change(_ changes: AccessChange...) async throws {
        let admin = EtcdCaller(try Principal(cluster: "c", role: .admin, name: "ops"), timeout: .seconds(30))
        for change in changes { try await answer { store.changeAccess(change, for: admin, answer: $0) } }
    }

    func stop() async {
        front.stop()
        await node.stop()
    }

    /// Waits for an answer of the store.
    func answer<Value: Sendable>(
        _ ask: (@escaping @Sendable (Result<Value, RPCStatus>) -> Void) -> Void
    ) async throws -> Value {
        try await withCheckedContinuation { continuation in ask { continuation.resume(returning: $0) } }.get()
    }

    func put(
        _ key: [UInt8], _ value: [UInt8] = [1], _ change: (inout EtcdPutRequest) -> Void = { _ in }
    ) async throws -> EtcdPutResponse {
        var request = EtcdPutRequest(key: key, value: value)
        change(&request)
        let asked = request
        return try await answer { store.put(asked, for: caller, answer: $0) }
    }

    func delete(_ keys: EtcdKeys, wantsPrevious: Bool = false) async throws -> EtcdDeleteResponse {
        var request = EtcdDeleteRequest(keys)
        request.wantsPrevious = wantsPrevious
        let asked = request
        return try await answer { store.deleteRange(asked, for: caller, answer: $0) }
    }

    func range(
        _ keys: EtcdKeys = .from([0]), _ change: (inout EtcdRangeRequest) -> Void = { _ in }
    ) async throws -> EtcdRangeResponse {
        var request = EtcdRangeRequest(keys)
        change(&request)
        let asked = request
        return try await answer { store.range(asked, for: caller, answer: $0) }
    }

    func transact(_ request: EtcdTransaction) async throws -> EtcdTransactionResponse {
        try await answer { store.transact(request, for: caller, answer: $0) }
    }

    func compact(_ revision: Int64) async throws -> Int64 {
        try await answer {
            store.compact(EtcdCompaction(revision: revision, isPhysical: false), for: caller, answer: $0)
        }
    }

    func grant(seconds: Int64, id: Int64 = 0) async throws -> EtcdLease {
        try await answer { store.grantLease(EtcdLeaseGrant(seconds: seconds, id: id), for: caller, answer: $0) }
    }

    /// Begins a watch.
    func watch(_ request: EtcdWatchRequest, memory: MemoryShare? = nil) -> (watch: any EtcdWatch, seen: SeenEvents) {
        let seen = SeenEvents(memory: memory)
        let watch = store.watch(request, for: caller, seen)
        watch.begin()
        return (watch, seen)
    }
}

/// Notes what a watch reports.
final class SeenEvents: EtcdWatchObserver {
    private let state = Locked<(begin: Int64?, batches: [EtcdEventBatch], end: EtcdWatchEnd?)>((nil, [], nil))
    let memory: MemoryShare?
    init(memory: MemoryShare? = nil) { self.memory = memory }
    func watchBegan(at revision: Int64) { state.withLock { $0.begin = revision } }
    func watchChanged(_ batch: EtcdEventBatch) { state.withLock { $0.batches.append(batch) } }
    func watchEnded(_ reason: EtcdWatchEnd) { state.withLock { $0.end = reason } }
    let isFull = Locked(false)
    func hasRoom() -> Bool { !isFull.withLock { $0 } }
    var begin: Int64? { state.withLock { $0.begin } }
    var events: [EtcdEvent] { state.withLock { $0.batches.flatMap(\.events) } }
    var completeRevision: Int64 { state.withLock { $0.batches.last?.completeRevision ?? 0 } }
    var end: EtcdWatchEnd? { state.withLock { $0.end } }

    func wait(until isDone: () -> Bool) async throws {
        while !isDone() { try await Task.sleep(for: .milliseconds(1)) }
    }
}
