internal import RaftProcess
internal import RaftProtocol
internal import RaftTransport

/// Implements the methods for a program's own state machine, on a single node or on all replicas of a host. Their messages
/// are in Protos/calls.proto.
package final class MachineService<Machine: StateMachine>: Sendable {
    package let rules: ClientRules<Machine>
    /// Whether the callers are the programs on hosts, which may send every command and every listed query.
    package let isForHosts: Bool
    /// Nil if outputs cannot be sent.
    let outputs = OutputCodec<Machine.Output>.found
    package let audit: AuditLog
    package let kept: KeptResults
    /// Returns what the commands of a call must pass before they enter the log; nil if they all may.
    let screen: @Sendable (MachineCall<Machine>) -> CommandScreen<Machine>?
    /// Nil if calls are neither counted nor traced.
    let monitor: CallMonitor?

    package init(
        _ rules: ClientRules<Machine>, audit: AuditLog, timers: any Loop, monitor: CallMonitor?,
        isForHosts: Bool = false,
        screen: @escaping @Sendable (MachineCall<Machine>) -> CommandScreen<Machine>? = { _ in nil }
    ) {
        (self.rules, self.isForHosts) = (rules, isForHosts)
        self.audit = audit
        self.screen = screen
        self.monitor = monitor
        kept = KeptResults(timers)
    }

    /// - Parameters:
    ///   - group: empty on a single node.
    ///   - loop: decodes requests, asks the rules and encodes answers, so that neither heartbeats nor commands wait for that.
    package func serve(_ call: ServerCall, on node: any ServingEngine<Machine>, group: String = "", loop: any Loop) {
        let own = MachineCall(call: call, node: node, group: group, service: self, loop: loop)
        switch call.method.id {
        case _ where ClientMethods.proposesCommands(call.method):
            loop.post(Block { own.failing { try own.propose() } })
        case ClientMethods.ask.id, ClientMethods.askBatch.id, ClientMethods.awaitChange.id:
            loop.post(Block { own.failing { try own.ask() } })
        case ClientMethods.askJSON.id: loop.post(Block { own.failing { try own.askJSON() } })
        case ClientMethods.readRest.id: loop.post(Block { [kept] in own.failing { try kept.serve(call) } })
        default: own.failing { try own.serveSession() }
        }
    }
}

extension ClientMethods {
    /// The methods of ``MachineService``.
    package static let ofMachines = [
        propose, proposeWithKey, proposeBatch, proposeBatchWithKeys, ask, askBatch, askJSON, awaitChange, readRest,
        registerSession,
        keepSession, closeSession,
    ]
}

extension ServiceTable {
    /// The methods for the clients of a single node. A witness sends them to the leader.
    init<Engine: ServingEngine>(for node: Engine, _ rules: ClientRules<Engine.Served>, _ shared: SharedServices) {
        self.init()
        guard !rules.isEmpty else {
            let isWitness = Engine.Replicated.self is WitnessMachine.Type
            for method in ClientMethods.ofMachines {
                register(method) { [raft = node.raft] call in
                    let status = raft.status
                    let error =
                        isWitness
                        ? RaftError(
                            .notLeader, "node \(status.id) is a witness and holds no data", leader: status.leader)
                        : RaftError(
                            .notAuthorized,
                            "node \(status.id) serves no clients; its program must allow them in `options.clients`")
                    call.fail(RPCStatus(error))
                }
            }
            return
        }
        let service = MachineService(
            rules, audit: shared.audit, timers: shared.loop, monitor: CallMonitor(rules.actorCalls, shared))
        let loop = shared.thread(named: "raft-clients")
        for method in ClientMethods.ofMachines { register(method) { service.serve($0, on: node, loop: loop) } }
        onRefusal = shared.audit.recordRefusal(of:_:)
        self = behind(node.raft.gate)
    }
}
