/// Turns the writes that other members forward into proposals of this leader.
///
/// Each write is first decoded in the same way as when it is applied, because bytes that cannot be decoded must never enter
/// the log. That needs the state machine's types but not its state, so it runs on the thread that has received the write.
final class ForwardedWrites<Machine: StateMachine>: Sendable {
    typealias Completion = @Sendable (Result<[UInt8], RaftError>) -> Void

    /// A little less than 4 MiB, so that the reply fits into a message between members.
    private static var maximumOutputBytes: Int { 31 << 17 }

    private let codec = OutputCodec<Machine.Output>.found
    private let traps: ReplicaTraps?
    private let check: ForwardCheck<Machine.Command>?
    private let dataForm: DataForm?
    private let sessionLimits: SessionLimits

    init(_ settings: Configuration, traps: ReplicaTraps?) {
        self.traps = traps
        check = settings.environment.forwardCheck as? ForwardCheck<Machine.Command>
        dataForm = settings.environment.dataForm
        sessionLimits = SessionLimits(settings)
    }

    /// See ``ApplierProtocol/proposal(_:from:admitting:_:)``.
    func proposal(
        _ request: ForwardRequest, from standing: PeerStanding,
        admitting admit: (CommandFeature) throws(RaftError) -> Void, _ done: @escaping Completion
    ) throws(RaftError) -> Proposal {
        let payload = request.payload
        do {
            switch request.kind {
            case .command:
                try validate(payload[...], of: request, from: standing, admitting: admit)
                return Proposal(kind: .command, payload: payload, term: request.onlyInTerm, call: try commandCall(done))
            case .sessionCommand:
                _ = try SessionRequest(decoding: payload[...])
                try validate(payload[SessionRequest.headerSize...], of: request, from: standing, admitting: admit)
                return Proposal(
                    kind: .sessionCommand, payload: payload, term: request.onlyInTerm, call: try commandCall(done))
            case .session where TrapNote(payload[...]) != nil:
                return Proposal(kind: .blank, payload: payload, call: PendingBarrier { done($0.map { _ in [] }) })
            case .session:
                let order = try accepted(SessionOperation(decoding: payload[...]))
                let call = PendingSessionCall { result in done(result.map(Self.encoded)) }
                return Proposal(kind: .session, payload: order.encoded, term: request.onlyInTerm, call: call)
            }
        } catch {
            throw RaftError(error, or: .corrupt, "\(payload.count) bytes are not a command of \(Machine.self): ")
        }
    }

    /// Throws if a command is held after a trap, cannot be read by every member, or is not allowed for its sender.
    private func validate(
        _ bytes: ArraySlice<UInt8>, of request: ForwardRequest, from standing: PeerStanding,
        admitting admit: (CommandFeature) throws(RaftError) -> Void
    ) throws {
        if let refusal = traps?.refusal(of: bytes, for: Machine.self) { throw refusal }
        func decode() throws {
            let command = try Machine.Command(decoding: bytes)
            if let feature = command.requiredFeature { try admit(feature) }
            if let reason = try check?.refusal(command, request, standing) { throw RaftError(.notAuthorized, reason) }
        }
        guard let dataForm else { return try decode() }
        // In this form, the leader learns whether the command needs the next version. Its sender has checked the current one.
        try dataForm.using({ .newest }, decode)
    }

    private func commandCall(_ done: @escaping Completion) throws(RaftError) -> PendingCall {
        guard let codec else {
            throw RaftError(
                .corrupt,
                "\(Machine.Output.self) does not conform to ReplicatedOutput and cannot be sent to another member")
        }
        return PendingOutput<Machine.Output> { result in done(result.flatMap { Self.reply(with: $0, codec) }) }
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

    private static func reply(
        with output: Machine.Output, _ codec: OutputCodec<Machine.Output>
    ) -> Result<[UInt8], RaftError> {
        let bytes = codec.encode(output)
        guard bytes.count <= maximumOutputBytes else {
            return .failure(
                RaftError(
                    .replyDropped,
                    "the command was applied, but its result of \(bytes.count) bytes is too large for a message between members; send such commands to the leader directly",
                    outcome: .unknown))
        }
        return .success(bytes)
    }
}
