/// ``ForwardedWrites`` for the core, which does not know the type of the state machine.
protocol ForwardedWritesProtocol: Sendable {
    typealias Completion = @Sendable (ForwardReply) -> Void

    /// Throws if a command of the request is held after a trap, or is not allowed for its
    /// sender. The code is ``RaftError/Code/corrupt`` if this state machine could not apply the bytes.
    func check(_ request: ForwardRequest, at position: Int, from standing: PeerStanding) throws(RaftError)

    /// Turns a request whose commands are all checked into a proposal.
    ///
    /// - Parameter done: Called on any thread, until each command has been in one reply.
    func proposal(_ request: ForwardRequest, _ done: @escaping Completion) throws(RaftError) -> Proposal
}

/// Turns the writes that other members forward into proposals of this leader.
///
/// Each write is first decoded in the same way as when it is applied, because bytes that cannot be decoded must never enter
/// the log. That needs the state machine's types but not its state, so it runs on the thread that has received the write.
final class ForwardedWrites<Machine: StateMachine>: ForwardedWritesProtocol {
    private let codec = OutputCodec<Machine.Output>.found
    private let traps: ReplicaTraps?
    private let gate: ServingGate
    private let check: ForwardCheck<Machine.Command>?
    private let sessionLimits: SessionLimits

    init(_ settings: Configuration, traps: ReplicaTraps?, gate: ServingGate) {
        self.gate = gate
        self.traps = traps
        check = settings.environment.forwardCheck as? ForwardCheck<Machine.Command>
        sessionLimits = SessionLimits(settings)
    }

    func check(_ request: ForwardRequest, at position: Int, from standing: PeerStanding) throws(RaftError) {
        // An operation on a session is decoded for its proposal.
        guard request.kind != .session else { return }
        let payload = request.payload[request.range(at: position)]
        do {
            var bytes = payload
            if request.kind == .sessionCommand {
                _ = try SessionRequest(decoding: payload)
                bytes = EntryKind.sessionCommand.command(in: payload)
            }
            if let refusal = traps?.refusal(of: bytes, for: Machine.self) { throw refusal }
            let command = try gate.codingMode.run { try Machine.Command(decoding: bytes) }
            if let reason = try check?.refusal(command, request, standing) { throw RaftError(.notAuthorized, reason) }
        } catch {
            throw Self.refusal(error, byteCount: payload.count)
        }
    }

    private static func refusal(_ error: any Error, byteCount: Int) -> RaftError {
        RaftError(error, or: .corrupt, "\(byteCount) bytes are not a command of \(Machine.self): ")
    }

    func proposal(_ request: ForwardRequest, _ done: @escaping Completion) throws(RaftError) -> Proposal {
        let id = request.id
        let payload = request.payload
        switch request.kind {
        case .command, .sessionCommand:
            return Proposal(
                kind: request.kind == .command ? .command : .sessionCommand, payload: payload, term: request.onlyInTerm,
                call: try commandCall(request, done), ends: request.ends, turn: request.turn, timeout: request.timeout)
        case .session where TrapNote(payload[...]) != nil:
            let call = PendingBarrier { done(ForwardReply(id: id, result: $0.map { _ in [] })) }
            return Proposal(kind: .blank, payload: payload, call: call)
        case .session:
            let order: SessionOperation
            do { order = try accepted(SessionOperation(decoding: payload[...])) } catch {
                throw Self.refusal(error, byteCount: payload.count)
            }
            let call = PendingSessionCall { done(ForwardReply(id: id, result: $0.map(Self.encoded))) }
            return Proposal(kind: .session, payload: order.encoded, term: request.onlyInTerm, call: call)
        }
    }

    private func commandCall(_ request: ForwardRequest, _ done: @escaping Completion) throws(RaftError) -> PendingCall {
        guard let codec else {
            throw RaftError(.corrupt, "\(Machine.Output.self) cannot be encoded, and so not be sent to another member")
        }
        let id = request.id
        guard let count = request.ends?.count else {
            let entry = request.wantsEntry ? AppliedEntry() : nil
            let call = PendingOutput<Machine.Output> { result in
                var reply = ForwardReply(id: id, result: result.map(codec.encode).flatMap(sendable))
                reply.entry = entry?.id
                done(reply)
            }
            call.entry = entry
            return call
        }
        return BatchCall<Machine.Output>(count: count, takesStored: true) { output in
            .success(codec.encode(output))
        } completion: { replies in
            let results = replies.lazy.map { $0.bytes.flatMap(sendable) }
            for reply in ForwardReply.replies(from: id, results) { done(reply) }
        }
    }

    private static func encoded(_ session: SessionID) -> [UInt8] {
        var bytes: [UInt8] = []
        session.rawValue.encode(into: &bytes)
        return bytes
    }

    /// Replaces the limits of a new session with those of this leader. Rejects an `expire` from another member, because
    /// only a leader ends silent sessions.
    private func accepted(_ order: SessionOperation) throws(RaftError) -> SessionOperation {
        switch order {
        case .register(let asked):
            var limits = sessionLimits
            limits.owner = asked.owner
            return .register(limits)
        case .keepAlive, .close: return order
        case .expire: throw RaftError(.corrupt, "only the leader may end a silent session")
        }
    }
}

/// Refuses an output that does not fit into a message between members.
private func sendable<Bytes: Collection<UInt8>>(_ output: Bytes) -> Result<Bytes, RaftError> {
    guard output.count > ForwardReply.maximumOutputBytes else { return .success(output) }
    return .failure(
        RaftError(
            .replyDropped,
            "the command was applied, but its result of \(output.count) bytes is too large for a message between members; send such commands to the leader directly",
            outcome: .unknown))
}
