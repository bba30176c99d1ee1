/// Passes commands and queries to the replicas of a host, and tells callers where the other groups are.
package final class GroupClientService<Node: ServingNode>: Sendable {
    private let host: GroupHost<Node.Replicated>
    private let replicas: LocalReplicas<Node>
    private let forClients, forHosts: MachineService<Node.Served>
    /// The calls that wait while the hosts are asked for a group.
    private let searches = Locked<[String: [ServerCall]]>([:])

    package init(
        _ host: GroupHost<Node.Replicated>, _ replicas: LocalReplicas<Node>, _ rules: ClientRules<Node.Served>,
        audit: AuditLog, timers: any Loop
    ) {
        (self.host, self.replicas) = (host, replicas)
        forClients = MachineService(rules, audit: audit, timers: timers)
        forHosts = MachineService(rules, audit: audit, timers: timers, isForHosts: true)
    }

    /// The methods for clients.
    package var table: ServiceTable {
        var table = ServiceTable()
        table.register(ClientMethods.callGroup) { [self] call in
            guard !forClients.rules.isEmpty else {
                let text = "host \(host.id) serves no clients; its program must allow them with `clients:`"
                return call.fail(RPCStatus(RaftError(.notAuthorized, text)))
            }
            call.answering { () throws(RPCStatus) in try serve(call, forHost: false) }
        }
        for method in ClientMethods.ofMachines {
            table.register(method) {
                $0.fail(RPCStatus(refusing: "this is a host of many groups; name one with the client's `group(_:)`"))
            }
        }
        table.onRefusal = forClients.audit.recordRefusal(of:_:)
        return table
    }

    /// Serves a call of the program on this host or another one.
    @Sendable package func serveHost(_ call: ServerCall) {
        call.answering { () throws(RPCStatus) in try serve(call, forHost: true) }
    }

    func serve(_ call: ServerCall, forHost: Bool) throws(RPCStatus) {
        let request = try InGroupRequest(decoding: call.request)
        if forHost, case let own = host.generation, request.generation != own.id {
            throw RPCStatus(RaftError(.unavailable, own.refusal(of: request.generation, on: call.principal.node ?? 0)))
        }
        if let reason = forClients.rules.refusalOfGroup?(request.group) { throw RPCStatus(refusing: reason) }
        // The caller may know only this host, so a replica that cannot serve must name another one, too.
        guard let (node, loop) = replicas.serving(request.group), node.raft.gate.refusal == nil,
            node.raft.withStatus({ $0.role != .stopped && !$0.isRemoved })
        else { return redirect(call, from: request.group) }
        if forHost, request.method == HostMethods.deliver.id, let receiver = node.batchReceiver {
            return DeliverRequest.serve(call, request.request, to: receiver, on: loop)
        }
        guard let method = ClientMethods.ofGroups.first(where: { $0.id == request.method }) else {
            throw RPCStatus(.unimplemented, "a group has no method \(request.method) for \(call.principal)")
        }
        guard forHost || method.admits(call.principal) else {
            forClients.audit.recordRefusal(of: call.principal, method.refusal(of: call.principal))
            throw RPCStatus(.permissionDenied, method.refusal(of: call.principal))
        }
        let inner = ServerCall(method, principal: call.principal, request: request.request, forwardedBy: call)
        (forHost ? forHosts : forClients).serve(inner, on: node, group: request.group, loop: loop)
    }

    private func redirect(_ call: ServerCall, from name: String) {
        // Before the caller gives up, so that it knows that nothing has happened.
        host.loop.after(
            min(call.timeout ?? ServerCall.longestWait, ServerCall.longestWait) * 0.9,
            Block { [weak call, id = host.id] in
                call?.fail(RPCStatus(RaftError(.unavailable, "host \(id) still asks the others where the group is")))
            })
        let isFirst = searches.withLock { searches in
            searches[name, default: []].append(call)
            return searches[name]?.count == 1
        }
        guard isFirst else { return }
        host.redirect(from: name) { [searches] error in
            for call in searches.withLock({ $0.removeValue(forKey: name) }) ?? [] { call.fail(RPCStatus(error)) }
        }
    }
}
