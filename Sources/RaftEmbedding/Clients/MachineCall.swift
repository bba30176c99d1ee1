/// One call of a ``MachineService``, with the node that serves it.
struct MachineCall<Machine: StateMachine>: Sendable {
    let call: ServerCall
    let node: any ServingNode<Machine>
    let group: String
    let service: MachineService<Machine>
    let loop: any Loop

    /// Runs `body`, and fails the call with its error.
    func failing(_ body: () throws -> Void) {
        do { try body() } catch { call.fail(error as? RPCStatus ?? RPCStatus(refusing: "\(error)")) }
    }

    private var traps: ReplicaTraps? { node.traps }
    private var caller: String? { service.isForHosts ? nil : call.principal.uri }
    /// Ends the call after a trap, so that the client does not take it to the next member.
    private var refuse: @Sendable (RaftError) -> Void { { [call] in call.fail(RPCStatus($0)) } }

    // MARK: Commands

    private var acceptsCommands: Bool { service.isForHosts || service.rules.allowsCommand != nil }

    func serveSession() throws(RPCStatus) {
        guard acceptsCommands, let sessions = node.sessionServer else { throw denial("send commands") }
        try sessions.serveSession(call)
    }

    func propose() throws(RPCStatus) {
        guard acceptsCommands, let outputs = service.outputs else { throw denial("send commands") }
        let request = try ProposeRequest(decoding: call.request)
        if let refusal = traps?.refusal(of: request.command[...], Machine.Command.self) { throw RPCStatus(refusal) }
        let subject: @Sendable () -> TrapSubject = { [caller] in
            TrapSubject(request.command[...], of: Machine.Command.self).from(caller)
        }
        try traps.run(subject, refuse: refuse) { () throws(RPCStatus) in try propose(request, subject, outputs) }
    }

    private func propose(
        _ request: ProposeRequest, _ subject: @escaping @Sendable () -> TrapSubject,
        _ outputs: OutputCodec<Machine.Output>
    ) throws(RPCStatus) {
        let command = try Self.reading("command") { try Machine.Command(decoding: request.command[...]) }
        if let reason = service.rules.check?(group, command) { throw RPCStatus(refusing: reason) }
        guard service.isForHosts || service.rules.allowsCommand?(group, command, call.principal) == true else {
            throw denial("send this command")
        }
        let options = ProposalOptions(call, forwards: request.forwards, session: request.session)
        node.propose(command, for: caller, options: options) {
            [call, traps, loop] result in
            loop.post(
                Block {
                    call.answer(result) { output in
                        let bytes = traps.run(subject) {
                            DataForm.$allowsBytes.withValue(.always) { outputs.encode(output) }
                        }
                        return ProposeResponse(output: bytes).encoded()
                    }
                })
        }
    }

    // MARK: Queries

    func ask() throws {
        let request = try AskRequest(decoding: call.request)
        guard let query = service.rules.queries[request.name] else {
            let remedy =
                service.rules.remedyForUnknownQuery ?? "add it with `\(group.isEmpty ? "options." : "")clients.allow`"
            throw RPCStatus(refusing: "this node answers no query \"\(request.name.cut(toBytes: 100))\"; \(remedy)")
        }
        try query(self, request)
    }

    func answer<Asked: Query>(_ request: AskRequest, _ isAllowed: (String, Asked, Principal) -> Bool) throws(RPCStatus)
    where Asked.Machine == Machine {
        let subject: @Sendable () -> TrapSubject = { [caller] in
            TrapSubject(query: request.query, of: Asked.self).from(caller)
        }
        if let refusal = traps?.refusal(of: subject()) { throw RPCStatus(refusal) }
        try traps.run(subject, refuse: refuse) { () throws(RPCStatus) in try answer(request, subject, isAllowed) }
    }

    private func answer<Asked: Query>(
        _ request: AskRequest, _ subject: @escaping @Sendable () -> TrapSubject,
        _ isAllowed: (String, Asked, Principal) -> Bool
    ) throws(RPCStatus) where Asked.Machine == Machine {
        // A waiting query must not keep its node alive.
        let (call, loop, traps, refuse) = (call, loop, traps, refuse)
        let query = try Self.reading("query") {
            try CodedValue.message(Asked.self, from: request.query, isStrict: true)
        }
        guard service.isForHosts || isAllowed(group, query, call.principal) else {
            throw denial("ask this \(request.name)")
        }
        let known: Asked.Answer? = try Self.reading("known answer") {
            request.known.isEmpty
                ? nil : .some(try CodedValue.message(Asked.Answer.self, from: request.known, isStrict: false))
        }
        let timeout = min(
            call.timeout ?? ServerCall.longestWait, known == nil ? ServerCall.longestWait : ClientMethods.longestPoll)
        let seen = Locked<LogIndex?>(nil)
        let wait = StateWait(request.consistency, timeout: timeout, waitsForLeader: false) { error in
            guard error.code == .deadlineExceeded, let index = seen.withLock({ $0 }) else {
                return call.fail(RPCStatus(error))
            }
            call.respond(AskResponse(answer: [], index: index).encoded())
        }
        node.state.add(wait) { machine, index in
            let result: Result<Asked.Answer, any Error>
            do {
                // It may have waited since before the hold.
                if let refusal = traps?.refusal(of: subject()) { throw refusal }
                result = .success(try traps.run(subject, refuse: refuse) { try query.answer(from: machine) })
            } catch { result = .failure(error) }
            // An answer with NaN, or with a property that is not coded, differs from its own decoded form.
            if let known, case .success(let answer) = result,
                traps.run(
                    subject, refuse: refuse, { answer == known || (try? CodedValue.message(answer)) == request.known })
            {
                seen.withLock { $0 = index }
                return false
            }
            guard wait.settle() else { return true }
            loop.post(Block { traps.run(subject, refuse: refuse) { Self.respond(call, result, at: index) } })
            return true
        }
    }

    private static func respond(_ call: ServerCall, _ result: Result<some Encodable, any Error>, at index: LogIndex) {
        do {
            let answer = try CodedValue.message(result.get())
            guard answer.count <= maximumAnswerBytes else {
                throw RaftError(
                    .tooLarge, "the answer has \(answer.count) bytes, the limit is \(maximumAnswerBytes); ask for less")
            }
            call.respond(AskResponse(answer: answer, index: index).encoded())
        } catch {
            call.fail(RPCStatus(refusing: "\(error)"))
        }
    }

    private static var maximumAnswerBytes: Int { TransportLimits().maximumMessageBytes - 1024 }

    private static func reading<Value>(_ what: String, _ body: () throws -> Value) throws(RPCStatus) -> Value {
        do { return try body() } catch {
            throw RPCStatus(
                refusing:
                    "\(Machine.self) cannot read the \(what): \(error); is the client of another program or version?")
        }
    }

    private func denial(_ action: String) -> RPCStatus {
        let action = group.isEmpty ? action : "\(action) in group \(group)"
        service.audit.recordRefusal(of: call.principal, "may not \(action)")
        return RPCStatus(RaftError(.notAuthorized, "\(call.principal) may not \(action)"))
    }
}

extension ServingNode {
    fileprivate var traps: ReplicaTraps? { raft.traps }
    /// Nil if outputs cannot be stored.
    fileprivate var sessionServer: (any ServesSessions)? { raft as? any ServesSessions }
}

private protocol ServesSessions {
    func serveSession(_ call: ServerCall) throws(RPCStatus)
}

extension RaftNode: ServesSessions where Machine.Output: ReplicatedOutput {
    fileprivate func serveSession(_ call: ServerCall) throws(RPCStatus) { try SessionService(self).serve(call) }
}
