/// Connects the program on a host to all hosts: to its own directly, and to the others as their peer.
///
/// Its endpoints are ids, because the host knows better than a group's configuration where the others are.
struct HostConnector<Engine: ServingEngine>: Connector {
    /// Weak, because a program may keep a client after its host has stopped.
    weak let server: GroupServer<Engine>?
    /// The method that carries all calls.
    let carrier: Method

    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) async throws(RPCStatus) -> any Channel {
        let unknown = RPCStatus(.unavailable, "its address is not known yet", wasSent: false)
        guard let server, let id = NodeID(endpoint: endpoint) else { throw unknown }
        let generation = { @Sendable [weak host = server.host] in host?.generation.id ?? 0 }
        guard id != server.host.id else { return PeerChannel(LocalChannel(server.localCalls), carrier, generation) }
        let found = await server.resources.wait { server.host.findAddress(of: id, $0) }
        guard let address = found ?? nil else { throw unknown }
        return PeerChannel(
            try await server.resources.connect(to: id, at: address, timeout: timeout), carrier, generation)
    }
}

extension NodeID {
    var endpoint: String { "host \(self)" }

    fileprivate init?(endpoint: String) {
        guard let number = UInt64(endpoint.dropFirst("host ".count)) else { return nil }
        self.init(number)
    }
}

private final class PeerChannel: ChannelWrapper, DirectChannel {
    let base: any Channel
    private let carrier: Method
    /// An empty host takes that of the others after its start.
    private let generation: @Sendable () -> UInt64

    init(_ base: any Channel, _ carrier: Method, _ generation: @escaping @Sendable () -> UInt64) {
        self.base = base
        self.carrier = carrier
        self.generation = generation
    }

    var direct: (any DirectChannel)? { base.direct == nil ? nil : self }
    func close() async { await base.close() }

    func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
        completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        base.direct?.call(
            carrier, InGroupRequest.adding(generation: generation(), to: request), timeout: timeout,
            endsInDoubt: endsInDoubt, completion: completion)
    }

    func call(_ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool) async throws(RPCStatus)
        -> [UInt8]
    {
        let request = InGroupRequest.adding(generation: generation(), to: request)
        do {
            return try await base.call(carrier, request, timeout: timeout, endsInDoubt: endsInDoubt)
        } catch {
            if error.code == .unimplemented {
                throw RPCStatus(RaftError(.unavailable, "its release takes no such calls from other hosts; upgrade it"))
            }
            throw translated(error)
        }
    }

    func translated(_ status: RPCStatus) -> RPCStatus {
        guard var detail = status.detail, let leader = detail.leader?.id else { return status }
        detail.leader = LeaderHint(id: leader, address: leader.endpoint)
        return RPCStatus(status.code, status.message, details: detail.encoded())
    }
}
