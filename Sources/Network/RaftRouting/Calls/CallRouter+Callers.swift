internal import Raft
package import RaftTransport

extension CallRouter {
    /// Returns a router whose calls to groups name a caller, for a host that calls on behalf of its clients.
    ///
    /// It has its own sessions and batches, and borrows the connections of this router. These must use `HostMethods.relay`,
    /// because other methods ignore the caller.
    package func makeRouter(for caller: Principal) -> CallRouter {
        var naming = InGroupRequest(group: "", method: 0, request: [])
        naming.caller = caller.uri
        naming.callerOrigin = caller.origin.withoutAddress.encoded
        return CallRouter(
            endpoints: endpoints, connector: CallerConnector(field: naming.encoded(), pool: pool), options: options,
            clock: clock, random: random, executor: executor)
    }
}

private struct CallerConnector: Connector {
    let field: [UInt8]
    let pool: ConnectionPool

    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) async throws(RPCStatus) -> any Channel {
        CallerChannel(try await pool.channel(to: endpoint, purpose: purpose, within: timeout), field: field)
    }
}

private final class CallerChannel: ChannelWrapper, DirectChannel {
    let base: any Channel
    /// A request that has only the caller. Protobuf merges messages that follow each other.
    private let field: [UInt8]

    init(_ base: any Channel, field: [UInt8]) {
        self.base = base
        self.field = field
    }

    var direct: (any DirectChannel)? { base.direct == nil ? nil : self }
    func close() {}

    func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
        completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        base.direct?.call(method, request + field, timeout: timeout, endsInDoubt: endsInDoubt, completion: completion)
    }

    func call(_ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool) async throws(RPCStatus)
        -> [UInt8]
    {
        try await base.call(method, request + field, timeout: timeout, endsInDoubt: endsInDoubt)
    }
}
