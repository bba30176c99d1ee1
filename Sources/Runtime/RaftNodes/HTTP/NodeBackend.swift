internal import RaftProcess
internal import RaftProtocol
internal import RaftRouting
internal import RaftTransport

/// Gives the calls of a node's HTTP clients to the handlers of its other clients. The node answers queries itself, and
/// forwards commands to the leader.
private struct NodeBackend<Engine: ServingEngine>: JSONBackend {
    let node: Engine
    let handlers: ServiceTable
    let smallBodies: @Sendable () -> any Loop
    let largeBodies: @Sendable () -> any Loop

    var eventFeed: EventFeed? { node.eventFeed }

    func makeLoop(forLargeBodies: Bool) -> any Loop { forLargeBodies ? largeBodies() : smallBodies() }
    func traps(of group: String?) -> ReplicaTraps? { node.traps }

    func makeRouter(for caller: Principal) -> CallRouter {
        var options = RaftClientOptions().forCalls(to: Engine.Served.self)
        options.forwardsWrites = true
        // All connections of a certificate share the router.
        let service = DirectService(handlers, principal: caller.withoutAddress)
        return CallRouter(
            endpoints: ["node \(node.raft.settings.id)"],
            connector: OwnConnector(
                service: service, isRemoved: { [raft = node.raft] in raft.withStatus(\.isRemoved) }), options: options,
            on: ClientRuntime())
    }

    func withConnectionsForWaits(
        of caller: Principal, _ body: (_ connect: @escaping @Sendable () -> CallRouter) async -> Void
    ) async -> Bool {
        await body { makeRouter(for: caller) }
        return true
    }

    func close() {}
}

private struct OwnConnector: Connector {
    let service: DirectService
    let isRemoved: @Sendable () -> Bool

    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) -> any Channel {
        OwnChannel(LocalChannel(service), isRemoved: isRemoved)
    }
}

/// Keeps a router at this node, which is the only one that it can reach.
private final class OwnChannel: ChannelWrapper {
    let base: any Channel
    private let isRemoved: @Sendable () -> Bool

    init(_ base: any Channel, isRemoved: @escaping @Sendable () -> Bool) {
        self.base = base
        self.isRemoved = isRemoved
    }

    var direct: (any DirectChannel)? { base.direct }
    func close() async { await base.close() }

    func call(_ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool) async throws(RPCStatus)
        -> [UInt8]
    {
        do { return try await base.call(method, request, timeout: timeout) } catch { throw translated(error) }
    }

    func translated(_ status: RPCStatus) -> RPCStatus {
        guard var detail = status.detail else { return status }
        let hasLeft = detail.code == RaftError.Code.stopped.description || detail.kind == .notLeader && isRemoved()
        if hasLeft, detail.outcome == .nothingHappened {
            // Another attempt would fail in the same way.
            return RPCStatus(.cancelled, "\(status.message); call another node", wasSent: false)
        }
        guard detail.leader.take() != nil else { return status }
        return RPCStatus(status.code, status.message, details: detail.encoded())
    }
}

extension JSONServer {
    /// - Parameter handlers: the methods for the node's clients.
    convenience init<Engine: ServingEngine>(
        for node: Engine, _ rules: ClientRules<Engine.Served>, _ handlers: ServiceTable, _ shared: SharedServices
    ) {
        let backend = NodeBackend(
            node: node, handlers: handlers, smallBodies: shared.lazyThread(named: "raft-http"),
            largeBodies: shared.lazyThread(named: "raft-http-large"))
        self.init(NodeCallTable(rules), backend, shared, monitor: nil)
    }
}
