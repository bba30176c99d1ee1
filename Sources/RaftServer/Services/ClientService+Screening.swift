internal import Raft
internal import RaftClient
internal import RaftKeyValue
internal import RaftTransport

extension ClientService {
    /// Proposes a command unless the ``WriteScreen`` objects.
    func screenAndSubmit(
        _ command: KeyValueCommand, _ context: WriteContext, namesCaller: Bool,
        _ encode: @escaping @Sendable (KeyValueOutput) -> [UInt8]?
    ) {
        let (call, user) = (context.call, context.call.principal.name)
        let checkCommand: WriteScreen.Completion = { objection, waited in
            if let objection { return self.fail(call, for: objection) }
            let context = context.after(waited)
            self.screen.check(command, by: user, within: context.timeout) { objection, waited in
                var command = command
                if let objection {
                    guard context.session != nil, case .refused(let reason) = objection else {
                        return self.fail(call, for: objection)
                    }
                    // Another attempt may be applied or on its way, so only the session can answer.
                    if self.screen.knowsTenants { command = KeyValueCommand(.refuse(reason.encoded)) }
                }
                self.submit(command, context.after(waited), isNamed: namesCaller || self.published.isEnforced, encode)
            }
        }
        guard let session = context.session?.session else { return checkCommand(nil, .zero) }
        screen.check(session: session, of: user, within: context.timeout, checkCommand)
    }

    var sessions: SessionService<KeyValueMachine> {
        SessionService(node) { call, session, proceed in
            self.screen.check(session: session, of: call.principal.name, within: call.timeout) { objection, _ in
                switch objection {
                case nil: proceed(self.screen.owner(call.principal.name))
                case .failed(let error)?
                where error.code == .sessionExpired && call.method.id == ClientMethods.closeSession.id:
                    call.respond(SessionResponse().encoded())
                case let objection?: self.fail(call, for: objection)
                }
            }
        }
    }

    private func fail(_ call: ServerCall, for objection: WriteScreen.Objection) {
        switch objection {
        case .refused(let reason): refuse(call, reason)
        case .failed(let error): call.fail(RPCStatus(error))
        }
    }
}
