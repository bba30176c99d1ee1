internal import RaftProcess
internal import RaftTransport

/// One call of a ``MachineService``, with the node that serves it. A single command or query is served as a batch of
/// one.
package final class MachineCall<Machine: StateMachine>: Sendable {
    package let call: ServerCall
    package let node: any ServingEngine<Machine>
    package let group: String
    package let service: MachineService<Machine>
    package let loop: any Loop
    let observed: ObservedCall?

    package init(
        call: ServerCall, node: any ServingEngine<Machine>, group: String, service: MachineService<Machine>,
        loop: any Loop
    ) {
        self.call = call
        self.node = node
        self.group = group
        self.service = service
        self.loop = loop
        observed = service.monitor?.observe(call)
    }

    /// Runs `body`, and fails the call with its error.
    package func failing(_ body: () throws -> Void) {
        do { try body() } catch { responder.fail(RPCStatus(ending: error)) }
    }

    package var caller: String? { service.isForHosts ? nil : call.principal.uri }
    var acceptsCommands: Bool { service.isForHosts || service.rules.acceptsCommands }
    /// Nil if the rules for clients do not apply to the caller.
    var client: Principal? { service.isForHosts ? nil : call.principal }
    var responder: Responder { Responder(call: call, kept: service.kept, observed: observed) }

    func serveSession() throws(RPCStatus) {
        guard acceptsCommands, service.outputs != nil else { throw denial("send commands") }
        try node.serveSession(call, for: client?.name)
    }

    package func reading<Value>(_ what: String, _ body: () throws -> Value) throws(RPCStatus) -> Value {
        do { return try body() } catch {
            throw RPCStatus(refusing: ClientRefusal.reason(unreadable: what, by: Machine.self, error))
        }
    }

    /// Decodes a command. During a rollout, the refusal of one that another host knows is not final.
    func decode(command bytes: ArraySlice<UInt8>) throws(RPCStatus) -> Machine.Command {
        do {
            return try reading("command") {
                try node.codingModeForSenders.run { try Machine.Command(decoding: bytes) }
            }
        } catch {
            guard let subject = node.outlineSubject(ofCommand: bytes) else { throw error }
            throw node.refusal(ofUndecodable: subject, otherwise: error)
        }
    }

    /// - Parameter detail: only for the audit log.
    func status(for refusal: ClientRefusal, detail: @autoclosure () -> String? = nil) -> RPCStatus {
        switch refusal {
        case .denied(let action): denial(action, detail: detail())
        case .invalid(let reason): RPCStatus(refusing: reason)
        case .unknown(let reason): node.refusal(ofUndecodable: nil, otherwise: RPCStatus(refusing: reason))
        }
    }

    /// - Parameter detail: only for the audit log.
    func denial(_ action: String, detail: String? = nil) -> RPCStatus {
        let action = group.isEmpty ? action : "\(action) in group \(group)"
        service.audit.recordRefusal(of: call.principal, "may not \(action)" + (detail.map { ": \($0)" } ?? ""))
        return RPCStatus(RaftError(denying: call.principal, action))
    }
}

extension RPCStatus {
    init(ending error: any Error) { self = error as? RPCStatus ?? RPCStatus(refusing: "\(error)") }
}

extension ServingEngine {
    package var traps: ReplicaTraps? { raft.traps }
    func check(commandBytes count: Int) throws(RPCStatus) {
        do throws(RaftError) { try raft.check(payloadBytes: count) } catch { throw RPCStatus(error) }
    }
    /// See `ReaderRules.refusal(ofUndecodable:version:because:)`.
    func refusal(ofUndecodable subject: String?, otherwise final: RPCStatus) -> RPCStatus {
        let refusal = raft.settings.messageReaders?.rules.refusal(
            ofUndecodable: subject, version: raft.withStatus { $0.applicationVersion }, because: final.message)
        return refusal.map { RPCStatus($0) } ?? final
    }
    fileprivate func serveSession(_ call: ServerCall, for client: String?) throws(RPCStatus) {
        try SessionService(raft, for: client).serve(call)
    }

    /// Nil if the client is known to own the sessions of these commands.
    func sessionCheck(of commands: [EncodedCommand], for client: String, within timeout: Duration) -> BatchCheck? {
        let screen = SessionScreen(raft, for: client)
        guard !screen.admits(commands.lazy.map(\.session)) else { return nil }
        let sessions = commands.map { $0.session?.session }
        return { completion in
            screen.check(sessions, within: timeout) { result in
                completion(result.map { refusals in refusals.map { $0.map { RPCStatus($0) } } })
            }
        }
    }
}
