internal import Raft
internal import RaftApplication
internal import RaftCodable
internal import RaftHosting
internal import RaftTransport

/// Implements the methods for a program's own state machine. Their messages are in Protos/calls.proto.
struct MachineService<Machine: StateMachine>: Sendable {
    typealias Propose =
        @Sendable (
            Machine.Command, Principal, ProposalOptions,
            _ completion: @escaping @Sendable (Result<Machine.Output, RaftError>) -> Void
        ) -> Void

    let rules: ClientRules<Machine>
    let state: ReplicatedState<Machine>
    let propose: Propose
    let audit: AuditLog
    /// Decodes requests, asks the rules and encodes answers, so that neither heartbeats nor commands wait for that.
    let loop: any Loop

    /// - Parameter sessions: the methods for sessions, which only commands need.
    func table(sessions: ServiceTable) -> ServiceTable {
        var table = rules.commands == nil ? ServiceTable() : sessions
        func register(_ method: Method, _ body: @escaping @Sendable (ServerCall) throws -> Void) {
            table.register(method) { call in
                loop.post(
                    Block {
                        do { try body(call) } catch {
                            call.fail(error as? RPCStatus ?? RPCStatus(refusing: "\(error)"))
                        }
                    })
            }
        }
        if rules.commands == nil {
            register(ClientMethods.registerSession) { call in throw denial(call, "send commands") }
        }
        register(ClientMethods.propose) { call in
            guard let commands = rules.commands else { throw denial(call, "send commands") }
            try commands(call, self)
        }
        for method in [ClientMethods.ask, ClientMethods.awaitChange] {
            register(method) { call in
                let request = try AskRequest(decoding: call.request)
                guard let query = rules.queries[request.name] else {
                    let remedy =
                        rules.remedyForUnknownQuery
                        ?? "add it with `\(rules.group.isEmpty ? "options." : "")clients.allow`"
                    throw RPCStatus(
                        refusing:
                            "this node answers no query \"\(request.name.cut(toBytes: 100))\"; \(remedy)"
                    )
                }
                try query(call, request, self)
            }
        }
        table.onRefusal = audit.recordRefusal(of:_:)
        return table
    }

    func propose(_ call: ServerCall, _ isAllowed: (String, Machine.Command, Principal) -> Bool) throws(RPCStatus)
    where Machine.Output: ReplicatedOutput {
        let request = try ProposeRequest(decoding: call.request)
        let command = try Self.reading("command") { try Machine.Command(decoding: request.command[...]) }
        if let reason = rules.check?(rules.group, command) { throw RPCStatus(refusing: reason) }
        guard isAllowed(rules.group, command, call.principal) else { throw denial(call, "send this command") }
        let options = ProposalOptions(call, forwards: request.forwards, session: request.session)
        propose(command, call.principal, options) { result in
            loop.post(
                Block {
                    call.answer(result) { output in
                        var bytes: [UInt8] = []
                        DataForm.$allowsBytes.withValue(.always) { output.encode(into: &bytes) }
                        return ProposeResponse(output: bytes).encoded()
                    }
                })
        }
    }

    func answer<Asked: Query>(
        _ call: ServerCall, _ request: AskRequest, _ isAllowed: (String, Asked, Principal) -> Bool
    )
        throws(RPCStatus)
    where Asked.Machine == Machine {
        let query = try Self.reading("query") {
            try CodedValue.message(Asked.self, from: request.query, isStrict: true)
        }
        guard rules.isForHosts || isAllowed(rules.group, query, call.principal) else {
            throw denial(call, "ask this \(request.name)")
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
        state.add(wait) { machine, index in
            let result: Result<Asked.Answer, any Error>
            do { result = .success(try query.answer(from: machine)) } catch { result = .failure(error) }
            // An answer with NaN, or with a property that is not coded, differs from its own decoded form.
            if let known, case .success(let answer) = result,
                answer == known || (try? CodedValue.message(answer)) == request.known
            {
                seen.withLock { $0 = index }
                return false
            }
            if wait.settle() { loop.post(Block { Self.respond(call, result, at: index) }) }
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

    private func denial(_ call: ServerCall, _ action: String) -> RPCStatus {
        let action = rules.group.isEmpty ? action : "\(action) in group \(rules.group)"
        audit.recordRefusal(of: call.principal, "may not \(action)")
        return RPCStatus(RaftError(.notAuthorized, "\(call.principal) may not \(action)"))
    }
}

extension ServiceTable {
    /// For a node without rules for clients. A witness sends them to the leader.
    static func refusingMachineCalls(at node: RaftNode<some StateMachine>, isWitness: Bool) -> ServiceTable {
        var table = ServiceTable()
        for method in [
            ClientMethods.registerSession, ClientMethods.propose, ClientMethods.ask, ClientMethods.awaitChange,
        ] {
            table.register(method) { call in
                let status = node.status
                let error =
                    isWitness
                    ? RaftError(.notLeader, "node \(status.id) is a witness and holds no data", leader: status.leader)
                    : RaftError(
                        .notAuthorized,
                        "node \(status.id) serves no clients; its program must allow them in `options.clients`")
                call.fail(RPCStatus(error))
            }
        }
        return table
    }
}
