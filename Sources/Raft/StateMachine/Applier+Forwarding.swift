extension Applier {
    /// Turns a forwarded write into a proposal. Decodes the bytes first, in the same way as when they are applied:
    /// bytes that cannot be decoded must never enter the log.
    nonisolated func proposal(
        _ request: ForwardRequest, from standing: PeerStanding,
        admitting admit: (CommandFeature) throws(RaftError) -> Void,
        _ done: @escaping @Sendable (Result<[UInt8], RaftError>) -> Void
    ) throws(RaftError) -> Proposal {
        let payload = request.payload
        func command(_ bytes: ArraySlice<UInt8>, _ kind: EntryKind) throws -> Proposal {
            if let refusal = traps?.refusal(of: bytes, Machine.Command.self) { throw refusal }
            func decode() throws {
                let command = try Machine.Command(decoding: bytes)
                if let feature = command.requiredFeature { try admit(feature) }
                guard let check = settings.environment.forwardCheck as? ForwardCheck<Machine.Command>,
                    let reason = check.refusal(command, request, standing)
                else { return }
                throw RaftError(.notAuthorized, reason)
            }
            // So that this leader learns whether a command needs the next version.
            if let form = settings.environment.dataForm { try form.using({ .first }, decode) } else { try decode() }
            guard let codec = OutputCodec<Machine.Output>.found else {
                throw RaftError(
                    .corrupt,
                    "\(Machine.Output.self) does not conform to ReplicatedOutput and cannot be sent to another member")
            }
            let call = PendingOutput<Machine.Output> { result in done(result.flatMap { Self.sendable($0, codec) }) }
            return Proposal(kind: kind, payload: payload, term: request.onlyInTerm, call: call)
        }
        do {
            switch request.kind {
            case .command: return try command(payload[...], .command)
            case .sessionCommand:
                _ = try SessionRequest(decoding: payload[...])
                return try command(payload[SessionRequest.headerSize...], .sessionCommand)
            case .session where TrapNote(payload[...]) != nil:
                return Proposal(kind: .blank, payload: payload, call: PendingBarrier { done($0.map { _ in [] }) })
            case .session:
                let call = PendingSessionCall { result in
                    done(
                        result.map { session in
                            var bytes: [UInt8] = []
                            session.rawValue.encode(into: &bytes)
                            return bytes
                        })
                }
                let order = try taken(SessionOperation(decoding: payload[...]))
                return Proposal(kind: .session, payload: order.encoded, term: request.onlyInTerm, call: call)
            }
        } catch {
            throw RaftError(error, or: .corrupt, "\(payload.count) bytes are not a command of \(Machine.self): ")
        }
    }

    /// Replaces the limits of a new session with those of this leader. Rejects an `expire` from another member, because
    /// only a leader ends silent sessions.
    private nonisolated func taken(_ order: SessionOperation) throws(RaftError) -> SessionOperation {
        switch order {
        case .register(let asked): return .register(SessionLimits(settings, owner: asked.owner))
        case .keepAlive, .close: return order
        case .expire: throw RaftError(.corrupt, "only the leader may end a silent session")
        }
    }

    private nonisolated static func sendable(
        _ output: Machine.Output, _ codec: OutputCodec<Machine.Output>
    ) -> Result<[UInt8], RaftError> {
        let bytes = codec.encode(output)
        guard bytes.count <= 31 << 17 else {
            return .failure(
                RaftError(
                    .replyDropped,
                    "the command was applied, but its result of \(bytes.count) bytes is too large for a message between members; send such commands to the leader directly",
                    outcome: .unknown))
        }
        return .success(bytes)
    }
}
