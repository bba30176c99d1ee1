internal import Raft
internal import RaftApplication
internal import RaftHosting
internal import RaftTransport

extension MachineServices {
    init<Machine>(of node: RaftNode<Machine>, _ rules: ClientRules<Machine>, _ shared: SharedServices) {
        self.init(node, rules, shared, state: node.state) { command, _, options, completion in
            node.propose(command, options: options, completion: completion)
        }
    }

    init<Hosted>(of node: ApplicationNode<Hosted>, _ rules: ClientRules<Hosted>, _ shared: SharedServices) {
        self.init(node.raft, rules, shared, state: node.state) { command, caller, options, completion in
            node.propose(command, for: rules.isForHosts ? nil : caller.uri, options: options, completion: completion)
        }
        let agenda = AgendaService(
            node: node, audit: shared.audit, loop: shared.thread(named: "raft-agenda"),
            scope: rules.group.isEmpty ? "" : "group \(rules.group): ")
        admin = agenda.table
        application = { agenda.status }
        gauges = { node.gauges }
    }

    private init<Machine, Served>(
        _ node: RaftNode<Machine>, _ rules: ClientRules<Served>, _ shared: SharedServices,
        state: @autoclosure () -> ReplicatedState<Served>, propose: @escaping MachineService<Served>.Propose
    ) {
        self.init()
        guard !rules.isEmpty else {
            clients = .refusingMachineCalls(at: node, isWitness: Machine.self is WitnessMachine.Type)
            return
        }
        let service = MachineService(
            rules: rules, state: state(), propose: propose, audit: shared.audit,
            loop: shared.thread(named: "raft-clients"))
        var sessions = ServiceTable()
        (node as? any ServesSessions)?.offerSessions(&sessions)
        clients = service.table(sessions: sessions).behind(node.gate)
    }
}

private protocol ServesSessions {
    func offerSessions(_ table: inout ServiceTable)
}

extension RaftNode: ServesSessions where Machine.Output: ReplicatedOutput {
    fileprivate func offerSessions(_ table: inout ServiceTable) { SessionService(self).offer(&table) }
}
