/// Implements the methods of Protos/admin.proto for a host of many groups.
final class GroupService<Engine: ServingEngine>: Sendable {
    typealias Machine = Engine.Replicated

    private let host: GroupHost<Machine>
    private let replicas: LocalReplicas<Engine>
    private let clients: GroupClientService<Engine>
    private let shared: SharedServices
    /// The readers of the replicas whose snapshots are being saved.
    private let readers = Locked<[String: (node: ObjectIdentifier, reads: SnapshotReads)]>([:])

    init(
        _ host: GroupHost<Machine>, _ replicas: LocalReplicas<Engine>, _ clients: GroupClientService<Engine>,
        _ shared: SharedServices
    ) {
        (self.host, self.replicas, self.clients, self.shared) = (host, replicas, clients, shared)
    }

    var table: ServiceTable {
        var table = ServiceTable()
        table.register(ClientMethods.inGroup) { [self] call in
            call.answering { () throws(RPCStatus) in try serveInGroup(call) }
        }
        table.register(ClientMethods.changeGroups, GroupChange.init(decoding:), change)
        table.register(ClientMethods.listGroups, ListGroupsRequest.init(decoding:)) { [self] call, request in
            // Making a list would delay the heartbeats of all groups. This thread never waits for syncs.
            shared.worker.post(Block { [self] in call.respond(list(after: request.after).encoded()) })
        }
        table.register(ClientMethods.backUp) { [shared] in shared.backUp(for: $0) }
        table.registerCertificates(shared)
        for method in [
            ClientMethods.status, ClientMethods.changeMembership, ClientMethods.triggerSnapshot,
            ClientMethods.pushSnapshot,
            ClientMethods.readSnapshot, ClientMethods.transferLeadership, ClientMethods.listSessions,
            ClientMethods.listAgenda, ClientMethods.repairAgenda, ClientMethods.acceptState, ClientMethods.resumeWrites,
        ] {
            table.register(method) {
                $0.fail(
                    RPCStatus(
                        refusing:
                            "this is a host of many groups; name one with --group. `raft group list` shows all, and `raft group backup` saves them"
                    ))
            }
        }
        table.onRefusal = shared.audit.recordRefusal(of:_:)
        return table
    }

    // MARK: One group

    private func serveInGroup(_ call: ServerCall) throws(RPCStatus) {
        let request = try InGroupRequest(decoding: call.request)
        // It finds its group on any host, and runs the program's code, like a query.
        if request.method == ClientMethods.inspectActors.id { return try clients.serve(call, forHost: false) }
        let name = request.group
        guard let group = host.group(name) else {
            // With this code a client asks the next host.
            throw RPCStatus(
                RaftError(.notLeader, "host \(host.id) has no replica of group \(name.cut(toBytes: 200))"))
        }
        let scope = "group \(name): "
        let table = AdminService(
            node: group.node, snapshots: reader(of: group, name), shared: shared,
            own: replicas[name]?.adminServices(shared, scope: scope) ?? MachineServices(), scope: scope
        ).table
        try table.check(call.principal, mayCall: request.method)
        guard request.method == ClientMethods.changeMembership.id else {
            return table.serve(call, as: request.method, request.request)
        }
        let change = try ChangeMembershipRequest(decoding: request.request).request
        guard group.node.withStatus({ $0.role == .leader }), case .add(let id, let address, _)? = change.membership
        else { return table.serve(call, as: request.method, request.request) }
        let prepared = HostCall { result in
            guard case .failure(let error) = result else {
                return table.serve(call, as: request.method, request.request)
            }
            call.fail(
                RPCStatus(
                    refusing: "\(error.message); start that host first"))
        }
        host.prepare(name, on: id, at: address, prepared)
    }

    private func reader(of group: GroupHost<Machine>.Group, _ name: String) -> SnapshotReads {
        readers.withLock { readers in
            if let known = readers[name], known.node == ObjectIdentifier(group.node) { return known.reads }
            if readers.count >= 64 { readers = readers.filter { $0.value.reads.openCount > 0 } }
            let reads = SnapshotReads(group.snapshots, on: group.reads)
            readers[name] = (ObjectIdentifier(group.node), reads)
            return reads
        }
    }

    // MARK: All groups

    @Sendable private func change(_ call: ServerCall, _ change: GroupChange) {
        let action =
            switch change {
            case .create(let name, let hosts): "create group \(name) on the hosts \(hosts)"
            case .move(let name, let source, let target): "move group \(name) from host \(source) to \(target)"
            case .delete(let name, let force): "delete group \(name)\(force ? ", by force" : "")"
            case .drain(let isWanted): isWanted ? "drain this host" : "end the drain of this host"
            case .discard(let name): "discard this host's replica of group \(name)"
            case .forget(let host): "forget host \(host)"
            case .retire(let host): "retire host \(host)"
            case .recover(let name, let acceptsLoss):
                "recover group \(name) from this host's replica\(acceptsLoss ? ", accepting a loss" : "")"
            }
        shared.audit.serve(call, .members, action) { [host] call in
            let made = HostCall { call.answer($0) { _ in [] } }
            // Before the caller gives up, so that it hears what the change waits for.
            host.make(change, within: (call.timeout ?? .seconds(60)) * 0.9, made)
        }
    }

    private func list(after: String) -> GroupList {
        var list = GroupList(of: host, replicas, after: after)
        list.backups = shared.backupStatus
        list.safeguards = shared.safeguards(generation: host.generation.id)
        list.certificates = shared.certificateStatus
        // A disk that hangs must not hold up the answer that says so.
        if !list.hasMore, after != ListGroupsRequest.afterAll, list.problem == nil {
            list.setAside = ((try? host.listAside()) ?? []).prefix(1000).map { "\($0.path): \($0.reason)" }
        }
        return list
    }
}
