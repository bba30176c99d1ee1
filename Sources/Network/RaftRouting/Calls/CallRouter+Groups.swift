internal import Raft
internal import RaftTransport

// The calls of clients for the groups of hosts. Each group has its own leader and sessions, and all share the connections.

extension CallRouter {
    /// For a program that reaches the hosts in its own way.
    package convenience init(
        endpoints: [String], connector: any Connector, options: RaftClientOptions, on runtime: ClientRuntime
    ) {
        self.init(
            endpoints: endpoints, connector: connector, options: options, clock: runtime.clock, random: runtime.random,
            executor: runtime.executor)
    }

    /// Returns the router for a group; this one for nil, or if it is closed and so fails every call.
    ///
    /// - Parameter hosts: where a new router looks for the group, in this order; by default at this client's endpoints.
    package func router(of name: String?, on hosts: [String] = []) -> CallRouter {
        guard let name else { return self }
        return groups.withLock { groups in
            guard groups != nil else { return self }
            if let known = groups?[name] { return known }
            let router = CallRouter(
                endpoints: hosts.isEmpty ? endpoints : hosts, connector: Borrower(group: name, pool: pool),
                options: options, clock: clock,
                random: random, executor: executor, parent: self)
            groups?[name] = router
            return router
        }
    }

    /// Ends the sessions in a group, and forgets where it is.
    package func close(group name: String) async {
        await groups.withLock { $0?.removeValue(forKey: name) }?.close()
    }

    func closeSessionsOfGroups() async {
        let used = (groups.withLock { $0 } ?? [:]).valuesByKey.filter { $0.sessions?.all.isEmpty == false }
        guard !used.isEmpty else { return }
        await withDiscardingTaskGroup { tasks in
            for group in used { tasks.addTask { await group.closeSessions() } }
        }
    }
}

extension Channel {
    /// Makes a host relay the calls for a group, instead of naming a leader that this client cannot reach.
    func avoiding(_ leader: String?) -> any Channel {
        guard let leader, let borrowed = self as? BorrowedChannel else { return self }
        return borrowed.relaying(to: leader)
    }
}

extension RPCStatus {
    /// For the failure of a call in a group: whether the server lacks the outer method, and not just the inner one. Only
    /// the text of a host of 0.8.0 tells that.
    var isFromSingleNode: Bool { code == .unimplemented && !message.contains("a group has no method") }
}

private struct Borrower: Connector {
    let group: String
    let pool: ConnectionPool

    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) async throws(RPCStatus) -> any Channel {
        BorrowedChannel(group, try await pool.channel(to: endpoint, purpose: purpose, within: timeout))
    }
}

private final class BorrowedChannel: ChannelWrapper, DirectChannel {
    let base: any Channel
    private let group: String
    private let unreachedAddress: String

    init(_ group: String, _ base: any Channel, unreachedAddress: String = "") {
        self.group = group
        self.base = base
        self.unreachedAddress = unreachedAddress
    }

    func relaying(to address: String) -> any Channel { BorrowedChannel(group, base, unreachedAddress: address) }

    var direct: (any DirectChannel)? { base.direct == nil ? nil : self }
    func close() {}

    private func inGroup(_ method: Method, _ request: [UInt8]) -> [UInt8] {
        var outer = InGroupRequest(group: group, method: UInt32(method.id), request: request)
        outer.unreachedAddress = unreachedAddress
        return outer.encoded()
    }

    func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
        completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        base.direct?.call(
            ClientMethods.callGroup, inGroup(method, request), timeout: timeout, endsInDoubt: endsInDoubt,
            completion: completion)
    }

    func call(_ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool) async throws(RPCStatus)
        -> [UInt8]
    {
        let inner = inGroup(method, request)
        let outer = method.purpose == .admin ? ClientMethods.inGroup : ClientMethods.callGroup
        do {
            return try await base.call(outer, inner, timeout: timeout, endsInDoubt: endsInDoubt)
        } catch {
            guard error.isFromSingleNode else { throw error }
            throw RPCStatus(refusing: "this is a single node, and has no groups; call it without `group(_:)`")
        }
    }
}
