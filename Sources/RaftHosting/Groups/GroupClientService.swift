internal import Raft
internal import RaftGroups
internal import RaftProtocol
internal import RaftTransport

/// Passes commands and queries to the replicas of a host, and tells callers where the other groups are.
final class GroupClientService<Machine: StateMachine>: Sendable {
    private let host: GroupHost<Machine>
    private let program: HostProgram<Machine>
    private let audit: AuditLog
    /// The calls that wait while the hosts are asked for a group.
    private let searches = Locked<[String: [ServerCall]]>([:])

    init(_ host: GroupHost<Machine>, _ program: HostProgram<Machine>, _ audit: AuditLog) {
        (self.host, self.program, self.audit) = (host, program, audit)
    }

    /// The methods for clients.
    var table: ServiceTable {
        var table = ServiceTable()
        table.register(ClientMethods.callGroup) { [self] call in
            guard program.servesClients else {
                let text = "host \(host.id) serves no clients; its program must allow them with `clients:`"
                return call.fail(RPCStatus(RaftError(.notAuthorized, text)))
            }
            call.answering { () throws(RPCStatus) in try serve(call, forHost: false) }
        }
        for method in [
            ClientMethods.registerSession, ClientMethods.propose, ClientMethods.ask, ClientMethods.awaitChange,
        ] {
            table.register(method) {
                $0.fail(RPCStatus(refusing: "this is a host of many groups; name one with the client's `group(_:)`"))
            }
        }
        table.onRefusal = audit.recordRefusal(of:_:)
        return table
    }

    /// Serves a call of the program on this host or another one.
    @Sendable func serveHost(_ call: ServerCall) {
        call.answering { () throws(RPCStatus) in try serve(call, forHost: true) }
    }

    private func serve(_ call: ServerCall, forHost: Bool) throws(RPCStatus) {
        let request = try InGroupRequest(decoding: call.request)
        if forHost, case let own = host.generation, request.generation != own.id {
            throw RPCStatus(RaftError(.unavailable, own.refusal(of: request.generation, on: call.principal.node ?? 0)))
        }
        if let reason = program.refusalOfGroup?(request.group) { throw RPCStatus(refusing: reason) }
        // The caller may know only this host, so a replica that cannot serve must name another one, too.
        guard let group = host.group(request.group), group.node.gate.refusal == nil,
            group.node.withStatus({ $0.role != .stopped && !$0.isRemoved }),
            let table = group.services?.own(forHosts: forHost).clients
        else { return redirect(call, from: request.group) }
        if !forHost { try table.check(call.principal, mayCall: request.method) }
        table.serve(call, as: request.method, request.request, forAnyRole: forHost)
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
