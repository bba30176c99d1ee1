/// Passes commands and queries to the replicas of a host, and tells callers where the other groups are. Across a
/// broken link, it relays their calls by ``RelayRules``.
package final class GroupClientService<Engine: ServingEngine>: Sendable {
    private let host: GroupHost<Engine.Replicated>
    private let replicas: LocalReplicas<Engine>
    private let forClients, forHosts: MachineService<Engine.Served>
    private let searches: GroupSearches<Engine.Replicated>
    private let calls: HostCalls
    /// Relays waits for a change, which could otherwise use up the calls that one connection may have in flight.
    private let waits: HostCalls
    private let callers: CallerCheck
    private let exporter: ActorExporter?

    package init(
        _ host: GroupHost<Engine.Replicated>, _ replicas: LocalReplicas<Engine>, _ rules: ClientRules<Engine.Served>,
        calls: HostCalls, waits: HostCalls, callers: CallerCheck, audit: AuditLog, timers: any Loop,
        exporter: ActorExporter? = nil,
        monitor: CallMonitor? = nil
    ) {
        self.host = host
        self.replicas = replicas
        self.calls = calls
        self.waits = waits
        self.callers = callers
        self.exporter = exporter
        searches = GroupSearches(host)
        let pressure = host.memoryPressure
        func service(isForHosts: Bool) -> MachineService<Engine.Served> {
            MachineService(rules, audit: audit, timers: timers, monitor: monitor, isForHosts: isForHosts) {
                $0.memoryScreen(pressure, on: Engine.self)
            }
        }
        forClients = service(isForHosts: false)
        forHosts = service(isForHosts: true)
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
                $0.fail(
                    RPCStatus(
                        refusing:
                            "this is a host of many groups; name one with the client's `group(_:)`, or with --group"))
            }
        }
        table.register(ClientMethods.listMembers) { [host] in
            $0.respond(ListMembersResponse(others: host.status.addresses).encoded())
        }
        table.onRefusal = forClients.audit.recordRefusal(of:_:)
        return table
    }

    /// Serves a call of the program on this host or another one.
    @Sendable package func serveHost(_ call: ServerCall) {
        call.answering { () throws(RPCStatus) in try serve(call, forHost: true) }
    }

    /// Serves ``HostMethods/relay``. It believes the caller that the other host names, and decides about it again.
    @Sendable package func serveRelayed(_ call: ServerCall) {
        call.answering { () throws(RPCStatus) in
            let request = try InGroupRequest(decoding: call.request)
            try checkGeneration(of: request, from: call.principal)
            let caller = try firstCaller(of: request, via: call.principal)
            route(try admit(request, of: caller, in: call, forHost: caller.role == .peer))
        }
    }

    func serve(_ call: ServerCall, forHost: Bool) throws(RPCStatus) {
        var request = try InGroupRequest(decoding: call.request)
        // Only a host that relays may set this.
        request.relayCount = 0
        if forHost { try checkGeneration(of: request, from: call.principal) }
        route(try admit(request, of: call.principal, in: call, forHost: forHost))
    }

    private func firstCaller(of request: InGroupRequest, via member: Principal) throws(RPCStatus) -> Principal {
        do { return try callers.admit(request.caller, origin: request.callerOrigin, via: member) } catch {
            // Without the details of a RaftError, the other host would take the refusal for its own, and serve the call itself.
            throw RPCStatus(RaftError(.notAuthorized, error.message))
        }
    }

    private func checkGeneration(of request: InGroupRequest, from sender: Principal) throws(RPCStatus) {
        let own = host.generation
        guard request.generation != own.id else { return }
        throw RPCStatus(RaftError(.unavailable, own.refusal(of: request.generation, on: sender.node ?? 0)))
    }

    private func admit(_ request: InGroupRequest, of caller: Principal, in call: ServerCall, forHost: Bool)
        throws(RPCStatus) -> GroupCall
    {
        if let reason = forClients.rules.refusalOfGroup?(request.group) { throw RPCStatus(refusing: reason) }
        let isDelivery = forHost && request.method == HostMethods.deliver.id
        let method = isDelivery ? HostMethods.deliver : ClientMethods.ofGroups.first { $0.id == request.method }
        guard let method else {
            throw RPCStatus(.unimplemented, "a group has no method \(request.method) for \(caller)")
        }
        guard forHost || method.admits(caller) else {
            forClients.audit.recordRefusal(of: caller, method.refusal(of: caller))
            throw RPCStatus(.permissionDenied, method.refusal(of: caller))
        }
        let inner = ServerCall(method, principal: caller, request: request.request, forwardedBy: call)
        return GroupCall(call: inner, request: request, isForHost: forHost)
    }

    // MARK: Where a call is served

    private func route(_ admitted: GroupCall) {
        // The caller may know only this host, so a replica that cannot serve must name another one, too.
        guard let replica = replicas.serving(admitted.request.group), replica.node.raft.gate.refusal == nil
        else { return redirect(admitted) }
        let node = replica.node
        let loop = replica.clientLoop
        let (isMember, leader) = node.raft.withStatus { ($0.role != .stopped && !$0.isRemoved, $0.leader?.id) }
        guard isMember else { return redirect(admitted) }
        if leader == nil, admitted.isWrite {
            let voters = node.raft.withStatus { $0.configuration?.voters ?? [] }
            if let refusal = host.status.lackOfRoom(forVoters: voters) { return admitted.call.fail(RPCStatus(refusal)) }
        }
        let step = rules(for: admitted).step(leader: leader, cutOff: host.cutOffHosts)
        guard step != .serve, !admitted.isLocal(kept: service(for: admitted).kept) else {
            return serve(admitted, on: node, loop: loop)
        }
        let serveHere = { @Sendable [self] in serve(admitted, on: node, loop: loop) }
        if case .relay(let leader) = step { return relay(admitted, to: leader, otherwise: serveHere) }
        searches.find(admitted.request.group, for: admitted.call) { [self] found in
            relay(admitted, to: found.leader ?? found.detour, otherwise: serveHere)
        }
    }

    private func serve(_ admitted: GroupCall, on node: Engine, loop: any Loop) {
        let call = admitted.call
        if call.method.id == ClientMethods.inspectActors.id { return inspect(admitted, on: node, loop: loop) }
        guard admitted.isDelivery else {
            return service(for: admitted).serve(call, on: node, group: admitted.request.group, loop: loop)
        }
        guard let receiver = node.batchReceiver else {
            return call.fail(RPCStatus(.unimplemented, "a group has no method \(call.method.id) for \(call.principal)"))
        }
        DeliverRequest.serve(call, call.request, to: receiver, on: loop)
    }

    private func inspect(_ admitted: GroupCall, on node: Engine, loop: any Loop) {
        let own = MachineCall(
            call: admitted.call, node: node, group: admitted.request.group, service: service(for: admitted), loop: loop)
        let exporter = admitted.isForHost ? nil : exporter
        loop.post(Block { own.failing { try own.inspect(node.actorNode, exporter: exporter) } })
    }

    private func redirect(_ admitted: GroupCall) {
        searches.find(admitted.request.group, for: admitted.call) { [self] found in
            let isAsked = admitted.asksForRelay(to: found.error.leader)
            relay(admitted, to: rules(for: admitted).target(after: found, isAsked: isAsked)) {
                admitted.call.fail(RPCStatus(found.error))
            }
        }
    }

    /// - Parameter otherwise: called without a target, or if the call has certainly not arrived there.
    private func relay(_ admitted: GroupCall, to target: NodeID?, otherwise: @escaping @Sendable () -> Void) {
        guard let target else { return otherwise() }
        let call = admitted.call
        let rules = rules(for: admitted)
        let request = admitted.relayed(generation: host.generation.id)
        let carrier = call.method.id == ClientMethods.awaitChange.id ? waits : calls
        carrier.call(target, HostMethods.relay, request, within: call.timeout ?? ServerCall.longestWait) { answer in
            switch answer {
            case .success(let bytes): call.respond(bytes)
            case .failure(let status):
                guard let failure = rules.failure(status, at: target) else { return otherwise() }
                call.fail(failure)
            }
        }
    }

    private func rules(for call: GroupCall) -> RelayRules {
        RelayRules(host: host.id, relayCount: call.request.relayCount)
    }

    private func service(for call: GroupCall) -> MachineService<Engine.Served> {
        call.isForHost ? forHosts : forClients
    }
}
