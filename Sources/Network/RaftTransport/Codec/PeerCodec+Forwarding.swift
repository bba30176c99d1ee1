internal import CProtobufC
internal import CRaftProtos
internal import Raft

/// Forwarded writes and their results.
extension PeerCodec {
    /// The maximum length of a transmitted error message in bytes.
    private static let maximumTextBytes = 2048
    /// The maximum length of an address in bytes. It is the same in a configuration, so every leader's address fits
    /// into a hint.
    private static let maximumAddressBytes = 1024
    /// One year, the maximum timeout.
    private static let maximumMilliseconds: UInt64 = 366 * 86_400_000

    static func encode(_ forward: ForwardRequest, to bytes: inout [UInt8]) {
        let arena = MessageArena(budget: 4096 + 4 * forward.commandCount)
        var body = Raft__Peer__V1__ForwardRequest()
        raft__peer__v1__forward_request__init(&body)
        body.sender = forward.sender.rawValue
        body.id = forward.id
        body.kind =
            switch forward.kind {
            case .command: RAFT__PEER__V1__FORWARD_KIND__FORWARD_COMMAND
            case .sessionCommand: RAFT__PEER__V1__FORWARD_KIND__FORWARD_SESSION_COMMAND
            case .session: RAFT__PEER__V1__FORWARD_KIND__FORWARD_SESSION
            }
        body.has_term = forward.onlyInTerm == nil ? 0 : 1
        body.only_in_term = forward.onlyInTerm?.rawValue ?? 0
        body.has_timeout = forward.timeout == nil ? 0 : 1
        body.timeout_milliseconds = forward.timeout.map(milliseconds) ?? 0
        body.wants_entry = forward.wantsEntry ? 1 : 0
        body.turn = forward.turn.rawValue
        body.has_caller = forward.caller == nil ? 0 : 1
        body.identity = arena.string(forward.caller?.identity ?? "")
        body.method = arena.string(forward.caller?.method ?? "")
        if let trace = forward.trace { body.trace = arena.string(trace.text) }
        if let ends = forward.ends { (body.n_ends, body.ends) = (ends.count, arena.list(ends.map { UInt32($0) })) }
        ProtobufCodec.lending(forward.caller?.origin ?? []) { origin in
            body.caller_origin = origin
            pack(&body, as: RAFT__PEER__V1__PEER_REQUEST__BODY_FORWARD, entryBytes: forward.payload.count, to: &bytes)
        }
        withExtendedLifetime(arena) {}
        bytes += forward.payload
    }

    /// Rounds up, so that a short remaining time does not become zero.
    private static func milliseconds(_ timeout: Duration) -> UInt64 {
        guard timeout > .zero else { return 0 }
        let (seconds, attoseconds) = timeout.bounded.components
        let whole = UInt64(seconds) * 1000
        return min(whole + UInt64((attoseconds + 999_999_999_999_999) / 1_000_000_000_000_000), maximumMilliseconds)
    }

    static func decode(
        _ body: Raft__Peer__V1__ForwardRequest, payload: [UInt8]
    ) throws(RPCStatus) -> ForwardRequest {
        let kind: ForwardRequest.Kind
        switch body.kind {
        case RAFT__PEER__V1__FORWARD_KIND__FORWARD_COMMAND: kind = .command
        case RAFT__PEER__V1__FORWARD_KIND__FORWARD_SESSION_COMMAND: kind = .sessionCommand
        case RAFT__PEER__V1__FORWARD_KIND__FORWARD_SESSION: kind = .session
        default: throw refuse("forwarded write of kind \(body.kind.rawValue)")
        }
        var caller: ForwardedCaller?
        if body.has_caller != 0 {
            let (identity, method) = (ProtobufCodec.string(body.identity), ProtobufCodec.string(body.method))
            caller = ForwardedCaller(identity: identity, method: method)
            caller?.origin = ProtobufCodec.bytes(body.caller_origin)
            guard caller?.identity == identity, caller?.method == method else {
                throw refuse("forwarded write of a caller whose name has more than 255 bytes, or control characters")
            }
        }
        var request = ForwardRequest(
            sender: try node(body.sender), id: body.id, kind: kind,
            onlyInTerm: body.has_term != 0 ? Term(body.only_in_term) : nil,
            timeout: body.has_timeout != 0
                ? .milliseconds(Int64(min(body.timeout_milliseconds, maximumMilliseconds))) : nil,
            caller: caller, payload: payload)
        request.turn = ProposalOptions.Turn(rawValue: body.turn) ?? .ordinary
        request.wantsEntry = body.wants_entry != 0
        request.trace = TraceContext(text: ProtobufCodec.string(body.trace))
        request.ends = try ends(UnsafeBufferPointer(start: body.ends, count: body.n_ends), of: payload)
        guard request.ends == nil || kind != .session else { throw refuse("a batch of operations on sessions") }
        return request
    }

    /// Checks that the ends divide the bytes into several parts. Returns nil if there are none.
    private static func ends(_ field: UnsafeBufferPointer<UInt32>, of bytes: [UInt8]) throws(RPCStatus) -> [Int]? {
        guard !field.isEmpty else { return nil }
        let ends = field.map { Int($0) }
        guard ends.count > 1, ends.last == bytes.count, zip(ends, ends.dropFirst()).allSatisfy(<=) else {
            throw refuse("\(ends.count) ends that do not divide a forwarded batch of \(bytes.count) bytes")
        }
        return ends
    }

    static func encode(_ forward: ForwardReply, to bytes: inout [UInt8]) {
        let arena = MessageArena(budget: 8192 + 4 * forward.commandCount)
        var body = Raft__Peer__V1__ForwardReply()
        raft__peer__v1__forward_reply__init(&body)
        body.id = forward.id
        if let entry = forward.entry {
            body.entry_term = entry.term.rawValue
            body.entry_index = entry.index.rawValue
        }
        var output: [UInt8] = []
        switch forward.result {
        case .success(let result): output = result
        case .failure(let error):
            body.code = arena.string("\(error.code)")
            body.message = arena.string(error.message.cut(toBytes: maximumTextBytes))
            body.outcome =
                error.outcome == .unknown
                ? RAFT__PEER__V1__FORWARD_OUTCOME__FORWARD_UNKNOWN
                : RAFT__PEER__V1__FORWARD_OUTCOME__FORWARD_NOTHING_HAPPENED
            body.is_held = error.isHeld ? 1 : 0
            body.is_quorum_full = error.isQuorumFull ? 1 : 0
            body.leader_id = error.leader?.id.rawValue ?? 0
            body.leader_address = arena.string(error.leader?.address ?? "")
        }
        if let ends = forward.ends { (body.n_ends, body.ends) = (ends.count, arena.list(ends.map { UInt32($0) })) }
        ProtobufCodec.lending(output) { output in
            body.output = output
            pack(&body, as: RAFT__PEER__V1__PEER_REPLY__BODY_FORWARD, to: &bytes)
        }
        withExtendedLifetime(arena) {}
    }

    static func decode(_ body: Raft__Peer__V1__ForwardReply) throws(RPCStatus) -> ForwardReply {
        let name = ProtobufCodec.string(body.code)
        guard !name.isEmpty else {
            let output = ProtobufCodec.bytes(body.output)
            var reply = ForwardReply(id: body.id, result: .success(output))
            reply.ends = try ends(UnsafeBufferPointer(start: body.ends, count: body.n_ends), of: output)
            if body.entry_index != 0 { reply.entry = logID(body.entry_term, body.entry_index) }
            return reply
        }
        let address = ProtobufCodec.string(body.leader_address)
        guard address.utf8.count <= maximumAddressBytes else {
            throw refuse("a hint with an address of \(address.utf8.count) bytes")
        }
        let leader =
            body.leader_id == 0
            ? nil : LeaderHint(id: NodeID(body.leader_id), address: address.isEmpty ? nil : address)
        let code = RaftError.Code.ofWrites.first { $0.description == name }
        let text = ProtobufCodec.string(body.message).cut(toBytes: maximumTextBytes)
        if code == .outOfSpace, body.is_quorum_full != 0,
            body.outcome == RAFT__PEER__V1__FORWARD_OUTCOME__FORWARD_NOTHING_HAPPENED
        {
            return ForwardReply(id: body.id, result: .failure(.quorumFull(text)))
        }
        let isHeld = body.is_held != 0
        return ForwardReply(
            id: body.id,
            result: .failure(
                RaftError(
                    code ?? .outcomeUnknown, text,
                    // Unless the call certainly had no effect, its outcome is unknown.
                    outcome: body.outcome == RAFT__PEER__V1__FORWARD_OUTCOME__FORWARD_NOTHING_HAPPENED && code != nil
                        ? .nothingHappened : .unknown,
                    leader: leader, isHeld: isHeld)))
    }
}
