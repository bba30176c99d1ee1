public import Raft
internal import RaftApplication

// The writes and reads of a test. They go through the node's own `write` and `query`.

extension TestCluster {
    /// Applies a command once, and returns its output. It calls `RaftNode.write` at a member that the seed chooses.
    ///
    /// If the output cannot be encoded, it calls `propose` at the leader instead, as your program must.
    ///
    /// - Parameters:
    ///   - command: what every member applies.
    ///   - key: an idempotency key, which belongs to the caller.
    ///   - caller: the identity of a client, such as `raft://test/client/ann`. The rules in ``clients`` apply to it, and an
    ///     application sees it as `ApplicationContext.caller`. Nil for the program's own command.
    ///   - timeout: how long to keep trying, in simulated time.
    /// - Throws: `RaftError.Code.notAuthorized` if the rules refuse the command, or the errors of `RaftNode.write`.
    @discardableResult
    public func write(
        _ command: Machine.Command, key: String? = nil, as caller: String? = nil, timeout: Duration = .seconds(30)
    ) throws -> Machine.Output {
        try write(command, key: key, as: caller, timeout: timeout, wantsID: false).output
    }

    /// `write` for an `apply` that returns a `Result`. The compiler warns if the test ignores it.
    public func write<Success, Failure>(
        _ command: Machine.Command, key: String? = nil, as caller: String? = nil, timeout: Duration = .seconds(30)
    ) throws -> Machine.Output where Machine.Output == Result<Success, Failure> {
        try write(command, key: key, as: caller, timeout: timeout, wantsID: false).output
    }

    /// Like `write`, and also returns the id of the entry that has applied the command.
    public func writeWithID(
        _ command: Machine.Command, key: String? = nil, as caller: String? = nil, timeout: Duration = .seconds(30)
    ) throws -> (output: Machine.Output, id: LogID) {
        let written = try write(command, key: key, as: caller, timeout: timeout, wantsID: true)
        guard let id = written.id else {
            throw RaftError(
                .replyDropped, "the command was applied, but the leader has not named its entry", outcome: .unknown)
        }
        return (written.output, id)
    }

    private func write(
        _ command: Machine.Command, key: String?, as caller: String?, timeout: Duration, wantsID: Bool
    ) throws -> SimulatedMember<Machine>.Written {
        if let clients, let caller {
            try applying(clients, to: caller) { try clients.admit(command, from: $0, in: "") }
        }
        guard SimulatedMember<Machine>.canWrite else {
            return try callLeader(within: timeout) { $0.write(command, key, caller, timeout, wantsID, $1) }
        }
        let member = try chooseMember()
        return try result(within: timeout) { member.write(command, key, caller, timeout, wantsID, $0) }.get()
    }

    /// Reads the state machine. It calls `RaftNode.query` at a member that the seed chooses.
    ///
    /// - Throws: the error of `body`, or those of `RaftNode.query`.
    public func query<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration = .seconds(30),
        _ body: @escaping @Sendable (borrowing Machine) throws -> Value
    ) throws -> Value {
        let member = try chooseMember()
        let answer: Result<Result<Value, any Error>, RaftError> = try result(within: timeout) { done in
            let read: @Sendable (borrowing Machine) -> Void = { machine in
                do { done(.success(.success(try body(machine)))) } catch { done(.success(.failure(error))) }
            }
            member.query(consistency, timeout, read) { done(.failure($0)) }
        }
        // A test often ends with a query, and its last command is compared only when the followers apply it.
        let ids = connectedMembers
        try run(within: .milliseconds(10)) { ids.allSatisfy(determinism.hasSeenLastCommand) }
        return try answer.get().get()
    }

    /// Returns the answer to a `Query`. `caller` is as for `write`.
    ///
    /// - Throws: `RaftError.Code.notAuthorized` if the rules refuse the caller, and `RaftError.Code.invalidConfiguration` if
    ///   they do not list the query. Otherwise the error of the query, or those of `RaftNode.query`.
    public func query<Asked: Query>(
        _ query: Asked, _ consistency: ReadConsistency = .linearizable, as caller: String? = nil,
        timeout: Duration = .seconds(30)
    ) throws -> Asked.Answer where Asked.Machine == Machine {
        guard let clients, let caller else {
            return try self.query(consistency, timeout: timeout) { try query.answer(from: $0) }
        }
        let admitted = try applying(clients, to: caller) { client in
            try clients.query(named: Asked.queryName, in: "").admit(CodedValue.message(query), [], client, "")
        }
        let bytes: [UInt8] = try self.query(consistency, timeout: timeout) { try admitted.answering($0)?() ?? [] }
        return try CodedValue.message(Asked.Answer.self, from: bytes, isStrict: false)
    }

    /// Reads one node's own state as it is, which may be old.
    public func query<Value: Sendable>(
        on node: NodeID, _ body: @escaping @Sendable (borrowing Machine) -> Value
    ) throws -> Value {
        guard let member = guest.members[node] else { throw RaftError(.stopped, "node \(node) does not run") }
        let answer: Result<Value, RaftError> = try result(within: .seconds(60)) { done in
            let wait = StateWait(.local, timeout: nil, waitsForLeader: false, seesPast: true) { done(.failure($0)) }
            member.state.add(wait) { machine, _ in
                if wait.settle() { done(.success(body(machine))) }
                return true
            }
        }
        return try answer.get()
    }

    /// Reads every member that runs and is not isolated, at a moment when all have applied the same entries. Different values
    /// mean that `apply` or a snapshot depends on something besides the commands.
    public func queryEverywhere<Value: Sendable>(
        _ body: @escaping @Sendable (borrowing Machine) -> Value
    ) throws -> [Value] {
        let deadline = simulation.scheduler.now + .seconds(60)
        while simulation.scheduler.now < deadline {
            _ = try query { _ in true }
            let ids = connectedMembers
            var applied: [LogIndex?] { ids.map { guest.members[$0]?.node.withStatus(\.lastApplied) } }
            let before = applied
            let values = try ids.map { try query(on: $0, body) }
            try advance(by: .milliseconds(1))
            if Set(before + applied).count == 1 { return values }
            try advance(by: .milliseconds(50))
        }
        throw RaftError(.deadlineExceeded, "the nodes have not applied the same entries within a minute")
    }

    private func chooseMember() throws -> SimulatedMember<Machine> {
        let connected = connectedMembers
        // A single voter needs no network. Other isolated members give the error that a program would get.
        let candidates = (connected.isEmpty ? members : connected).compactMap { guest.members[$0] }
        guard let member = candidates.randomElement(using: &random) else {
            throw RaftError(.stopped, "no member runs; restart nodes, or call heal()")
        }
        return member
    }

    func applying<Value>(
        _ rules: ClientRules<Machine>, to caller: String, _ decide: (Principal) throws -> Value
    ) throws -> Value {
        try rules.validate()
        let client = try Principal(uri: caller)
        do { return try decide(client) } catch let refusal as ClientRefusal {
            switch refusal {
            case .denied(let action): throw RaftError(denying: client, action)
            case .invalid(let reason), .unknown(let reason): throw RaftError(.invalidConfiguration, reason)
            }
        }
    }
}
