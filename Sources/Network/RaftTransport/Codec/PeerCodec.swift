internal import CProtobufC
internal import CRaftProtos
package import Raft

/// Encodes and decodes the messages between peers with protobuf-c. Every error states its reason. No message can make
/// the process trap, or use more memory than its own size plus ``budget``.
package enum PeerCodec {
    /// The maximum memory of an unpacked message in bytes, not counting its entries.
    static let budget = 16_384

    // MARK: Requests

    /// The tag of `PeerRequest.snapshot`: field 5, length-delimited.
    private static let snapshotTag: UInt8 = 5 << 3 | 2

    /// - Parameter compress: Returns the compressed form of entries or of a piece of a snapshot, or nil to send them as they
    ///   are.
    static func encode(_ request: PeerRequest, compress: (([UInt8]) -> [UInt8]?)? = nil) -> [UInt8] {
        var bytes: [UInt8] = []
        encode(request, to: &bytes, compress: compress)
        return bytes
    }

    static func encode(_ request: PeerRequest, to bytes: inout [UInt8], compress: (([UInt8]) -> [UInt8]?)? = nil) {
        switch request {
        case .vote(let vote):
            var body = Raft__Peer__V1__VoteRequest()
            raft__peer__v1__vote_request__init(&body)
            body.phase = phase(vote.phase)
            body.term = vote.term.rawValue
            body.candidate = vote.candidate.rawValue
            body.last_log_term = vote.lastLog.term.rawValue
            body.last_log_index = vote.lastLog.index.rawValue
            body.round = vote.round
            body.is_transfer = vote.isTransfer ? 1 : 0
            pack(&body, as: RAFT__PEER__V1__PEER_REQUEST__BODY_VOTE, to: &bytes)
        case .append(let append):
            guard !append.relayTargets.isEmpty || !append.traced.isEmpty else {
                return encode(append, relayTargets: nil, traced: nil, to: &bytes, compress)
            }
            let arena = MessageArena(budget: append.relayTargets.count * 128 + append.traced.count * 1024)
            let neighbours = arena.repeated(
                append.relayTargets.map { neighbour in
                    var field = Raft__Peer__V1__Neighbour()
                    raft__peer__v1__neighbour__init(&field)
                    field.node = neighbour.node.rawValue
                    field.stream = neighbour.stream.rawValue
                    field.sequence = neighbour.sequence
                    return field
                })
            let traced = arena.repeated(
                append.traced.map { entry in
                    var field = Raft__Peer__V1__TracedEntry()
                    raft__peer__v1__traced_entry__init(&field)
                    field.index = entry.index.rawValue
                    field.trace = arena.string(entry.span.text)
                    return field
                })
            encode(append, relayTargets: neighbours, traced: traced, to: &bytes, compress)
            withExtendedLifetime(arena) {}
        case .snapshot(let snapshot):
            var body = Raft__Peer__V1__SnapshotRequest()
            raft__peer__v1__snapshot_request__init(&body)
            body.term = snapshot.term.rawValue
            body.leader = snapshot.leader.rawValue
            body.stream = snapshot.stream.rawValue
            body.offset = snapshot.offset
            body.checksum = snapshot.checksum
            body.carrier = snapshot.relay?.rawValue ?? 0
            let compressed = snapshot.bytes.isEmpty ? nil : compress?(snapshot.bytes)
            let piece = compressed ?? snapshot.bytes
            ProtobufCodec.lending(snapshot.manifest.encoded) { manifest in
                body.manifest = manifest
                pack(
                    &body, as: RAFT__PEER__V1__PEER_REQUEST__BODY_SNAPSHOT, entryBytes: piece.count,
                    expandedBytes: compressed == nil ? 0 : snapshot.bytes.count, to: &bytes)
            }
            bytes += piece
        case .heartbeat(let heartbeat):
            var body = Raft__Peer__V1__HeartbeatRequest()
            raft__peer__v1__heartbeat_request__init(&body)
            body.term = heartbeat.term.rawValue
            body.leader = heartbeat.leader.rawValue
            body.stream = heartbeat.stream.rawValue
            body.round = heartbeat.round
            body.commit = heartbeat.commit.rawValue
            body.leader_commit = heartbeat.leaderCommit.rawValue
            body.fresh_mark = heartbeat.freshMark
            body.fresh_index = heartbeat.freshIndex.rawValue
            body.asks_who_is_reached = heartbeat.asksWhoIsReached ? 1 : 0
            body.rests = heartbeat.rests ? 1 : 0
            body.outvoted_index = heartbeat.outvoted?.index.rawValue ?? 0
            body.outvoted_digest = heartbeat.outvoted?.value ?? 0
            body.snapshot_for = heartbeat.snapshotFor?.node.rawValue ?? 0
            body.snapshot_stream = heartbeat.snapshotFor?.stream.rawValue ?? 0
            body.snapshot_least = heartbeat.snapshotFor?.least.rawValue ?? 0
            let stored = heartbeat.stored.flatMap { [$0.node.rawValue, $0.incarnation.rawValue, $0.index.rawValue] }
            var missing = (heartbeat.missingLinks ?? []).flatMap { [$0.from.rawValue, $0.to.rawValue] }
            body.has_missing_links = heartbeat.missingLinks == nil ? 0 : 1
            stored.withUnsafeBufferPointer { stored in
                (body.stored, body.n_stored) = (UnsafeMutablePointer(mutating: stored.baseAddress), stored.count)
                missing.withUnsafeMutableBufferPointer { missing in
                    body.missing_links = missing.baseAddress
                    body.n_missing_links = missing.count
                    pack(&body, as: RAFT__PEER__V1__PEER_REQUEST__BODY_HEARTBEAT, to: &bytes)
                }
            }
        case .timeoutNow(let timeout):
            var body = Raft__Peer__V1__TimeoutNowRequest()
            raft__peer__v1__timeout_now_request__init(&body)
            body.term = timeout.term.rawValue
            body.leader = timeout.leader.rawValue
            body.last_log_term = timeout.lastLog.term.rawValue
            body.last_log_index = timeout.lastLog.index.rawValue
            body.is_requested = timeout.isRequested ? 1 : 0
            pack(&body, as: RAFT__PEER__V1__PEER_REQUEST__BODY_TIMEOUT_NOW, to: &bytes)
        case .readIndex(let question):
            var body = Raft__Peer__V1__ReadIndexRequest()
            raft__peer__v1__read_index_request__init(&body)
            body.term = question.term.rawValue
            body.asker = question.asker.rawValue
            body.id = question.id
            body.may_use_lease = question.mayUseLease ? 1 : 0
            body.incarnation = question.incarnation?.rawValue ?? 0
            pack(&body, as: RAFT__PEER__V1__PEER_REQUEST__BODY_READ_INDEX, to: &bytes)
        case .forward(let forward): encode(forward, to: &bytes)
        }
    }

    /// - Parameters:
    ///   - neighbours: The field for `append.relayTargets`. It must stay valid during the call.
    ///   - traced: The field for `append.traced`, likewise.
    private static func encode(
        _ append: AppendRequest,
        relayTargets neighbours: UnsafeMutablePointer<UnsafeMutablePointer<Raft__Peer__V1__Neighbour>?>?,
        traced: UnsafeMutablePointer<UnsafeMutablePointer<Raft__Peer__V1__TracedEntry>?>?,
        to bytes: inout [UInt8], _ compress: (([UInt8]) -> [UInt8]?)?
    ) {
        var body = Raft__Peer__V1__AppendRequest()
        raft__peer__v1__append_request__init(&body)
        body.term = append.term.rawValue
        body.leader = append.leader.rawValue
        body.stream = append.stream.rawValue
        body.sequence = append.sequence
        body.previous_term = append.previous.term.rawValue
        body.previous_index = append.previous.index.rawValue
        body.leader_commit = append.leaderCommit.rawValue
        body.carrier = append.relay?.rawValue ?? 0
        body.n_pass_on = append.relayTargets.count
        body.pass_on = neighbours
        body.n_traced = append.traced.count
        body.traced = traced
        let count = append.byteCount
        let kind = RAFT__PEER__V1__PEER_REQUEST__BODY_APPEND
        if let compress, count > 0, let compressed = compress(append.entries.flatMap(\.bytes)) {
            pack(&body, as: kind, entryBytes: compressed.count, expandedBytes: count, to: &bytes)
            bytes += compressed
        } else {
            pack(&body, as: kind, entryBytes: count, to: &bytes)
            for batch in append.entries { batch.append(to: &bytes) }
        }
    }

    /// Appends a `PeerRequest` around the generated message `body`. The caller then appends `entryBytes` of entries.
    static func pack(
        _ body: UnsafeMutableRawPointer, as kind: Raft__Peer__V1__PeerRequest__BodyCase, entryBytes: Int = 0,
        expandedBytes: Int = 0, to bytes: inout [UInt8]
    ) {
        var envelope = Raft__Peer__V1__PeerRequest()
        raft__peer__v1__peer_request__init(&envelope)
        // The cases of a oneof share one pointer.
        (envelope.body_case, envelope.vote) = (kind, body.assumingMemoryBound(to: Raft__Peer__V1__VoteRequest.self))
        envelope.expanded_bytes = UInt32(clamping: expandedBytes)
        ProtobufCodec.pack(&envelope, to: &bytes, reserve: EntriesField.maximumHeadBytes + entryBytes)
        EntriesField.begin(byteCount: entryBytes, in: &bytes)
    }

    /// Returns a copy of the entries as they were before they were compressed, if they were.
    private static func expanded(_ entries: UnsafeBufferPointer<UInt8>, to count: UInt32) throws(RPCStatus) -> [UInt8] {
        guard count > 0 else { return Array(entries) }
        guard count <= TransportLimits.hardMessageBytes else { throw refuse("\(count) bytes of compressed entries") }
        guard let bytes = Zstandard.shared?.expanded(ArraySlice(entries), to: Int(count)) else {
            throw refuse("compressed entries that cannot be read")
        }
        return bytes
    }

    static func decodeRequest(_ bytes: [UInt8]) throws(RPCStatus) -> PeerRequest {
        try bytes.withUnsafeBufferPointer { buffer throws(RPCStatus) in try decodeRequest(in: buffer, array: bytes) }
    }

    /// - Parameter array: The same bytes, if they have an array of their own. Entries then stay in it without a copy.
    package static func decodeRequest(
        in bytes: UnsafeBufferPointer<UInt8>, array: [UInt8]? = nil
    ) throws(RPCStatus) -> PeerRequest {
        let split = try EntriesField.split(bytes)
        // The budget grows with the message: a snapshot's manifest names every member, so it can be long. It is
        // unpacked only once.
        let budget = split.body.first == snapshotTag ? budget + split.body.count : budget
        return try ProtobufCodec.decode(in: split.body, budget: budget, unpack: raft__peer__v1__peer_request__unpack) {
            envelope throws(RPCStatus) in
            let kind = envelope.pointee.body_case
            let carriesEntries =
                kind == RAFT__PEER__V1__PEER_REQUEST__BODY_APPEND || kind == RAFT__PEER__V1__PEER_REQUEST__BODY_SNAPSHOT
                || kind == RAFT__PEER__V1__PEER_REQUEST__BODY_FORWARD
            guard carriesEntries || split.entries.isEmpty else { throw refuse("entries without an append") }
            switch envelope.pointee.body_case {
            case RAFT__PEER__V1__PEER_REQUEST__BODY_VOTE:
                guard let body = envelope.pointee.vote?.pointee else { throw refuse("no body") }
                return .vote(
                    VoteRequest(
                        phase: try phase(body.phase), term: Term(body.term), candidate: try node(body.candidate),
                        lastLog: logID(body.last_log_term, body.last_log_index), round: body.round,
                        isTransfer: body.is_transfer != 0))
            case RAFT__PEER__V1__PEER_REQUEST__BODY_APPEND:
                guard let body = envelope.pointee.append?.pointee else { throw refuse("no body") }
                // Fields of a later version must not make a small entry keep a large message in memory.
                if let array, envelope.pointee.expanded_bytes == 0, split.body.count <= split.entries.count {
                    return .append(try decodeAppend(body, entries: array, from: array.count - split.entries.count))
                }
                let entries = try expanded(split.entries, to: envelope.pointee.expanded_bytes)
                return .append(try decodeAppend(body, entries: entries, from: 0))
            case RAFT__PEER__V1__PEER_REQUEST__BODY_HEARTBEAT:
                guard let body = envelope.pointee.heartbeat?.pointee else { throw refuse("no body") }
                var heartbeat = HeartbeatRequest(
                    term: Term(body.term), leader: try node(body.leader), stream: StreamID(rawValue: body.stream),
                    round: body.round, commit: LogIndex(body.commit), leaderCommit: LogIndex(body.leader_commit),
                    freshMark: body.fresh_mark, freshIndex: LogIndex(body.fresh_index))
                heartbeat.asksWhoIsReached = body.asks_who_is_reached != 0
                heartbeat.rests = body.rests != 0
                for at in stride(from: 0, to: body.n_stored - 2, by: 3) {
                    heartbeat.stored.append(
                        StoredIndex(
                            node: NodeID(body.stored[at]), incarnation: Incarnation(rawValue: body.stored[at + 1]),
                            index: LogIndex(body.stored[at + 2])))
                }
                if body.has_missing_links != 0 {
                    heartbeat.missingLinks = stride(from: 0, to: body.n_missing_links - 1, by: 2).map { at in
                        BrokenLink(from: NodeID(body.missing_links[at]), to: NodeID(body.missing_links[at + 1]))
                    }
                }
                if body.outvoted_index != 0 {
                    heartbeat.outvoted = StateDigest(index: LogIndex(body.outvoted_index), value: body.outvoted_digest)
                }
                if body.snapshot_for != 0 {
                    heartbeat.snapshotFor = .init(
                        node: NodeID(body.snapshot_for), stream: StreamID(rawValue: body.snapshot_stream),
                        least: LogIndex(body.snapshot_least))
                }
                return .heartbeat(heartbeat)
            case RAFT__PEER__V1__PEER_REQUEST__BODY_TIMEOUT_NOW:
                guard let body = envelope.pointee.timeout_now?.pointee else { throw refuse("no body") }
                var request = TimeoutNowRequest(
                    term: Term(body.term), leader: try node(body.leader),
                    lastLog: logID(body.last_log_term, body.last_log_index))
                request.isRequested = body.is_requested != 0
                return .timeoutNow(request)
            case RAFT__PEER__V1__PEER_REQUEST__BODY_READ_INDEX:
                guard let body = envelope.pointee.read_index?.pointee else { throw refuse("no body") }
                var question = ReadIndexRequest(
                    term: Term(body.term), asker: try node(body.asker), id: body.id,
                    mayUseLease: body.may_use_lease != 0)
                if body.incarnation != 0 { question.incarnation = Incarnation(rawValue: body.incarnation) }
                return .readIndex(question)
            case RAFT__PEER__V1__PEER_REQUEST__BODY_SNAPSHOT:
                guard let body = envelope.pointee.snapshot?.pointee else { throw refuse("no body") }
                let piece = try expanded(split.entries, to: envelope.pointee.expanded_bytes)
                return .snapshot(try decodeSnapshot(body, piece: piece))
            case RAFT__PEER__V1__PEER_REQUEST__BODY_FORWARD:
                guard let body = envelope.pointee.forward?.pointee else { throw refuse("no body") }
                return .forward(try decode(body, payload: Array(split.entries)))
            default: throw refuse("a request of an unknown kind; the peer may be of a newer version")
            }
        }
    }

    private static func decodeSnapshot(
        _ body: Raft__Peer__V1__SnapshotRequest, piece: [UInt8]
    ) throws(RPCStatus) -> SnapshotRequest {
        let manifest: SnapshotManifest
        do throws(RaftError) {
            manifest = try SnapshotManifest(decoding: ProtobufCodec.bytes(body.manifest))
        } catch {
            throw refuse("snapshot: \(error)")
        }
        guard manifest.last.term.rawValue <= body.term else {
            throw refuse("snapshot of term \(body.term) that ends with entry \(manifest.last)")
        }
        var request = SnapshotRequest(
            term: Term(body.term), leader: try node(body.leader), stream: StreamID(rawValue: body.stream),
            manifest: manifest, offset: body.offset, checksum: body.checksum, bytes: piece)
        if body.carrier != 0 { request.relay = NodeID(body.carrier) }
        return request
    }

    /// - Parameter entries: The only copy of them: these bytes go to the log and to disk unchanged.
    private static func batches(
        _ entries: [UInt8], from start: Int, after previous: LogID, in term: Term
    ) throws(RPCStatus) -> [EntryBatch] {
        guard start < entries.count else { return [] }
        let batch: EntryBatch
        do throws(MalformedRecords) { batch = try EntryBatch(parsing: entries, from: start) } catch {
            throw refuse("append: \(error)")
        }
        guard batch.firstIndex == previous.index.next, batch.first.term >= previous.term, batch.last.term <= term else {
            throw refuse("append of term \(term) with entries \(batch.first) to \(batch.last) after \(previous)")
        }
        return [batch]
    }

    private static func decodeAppend(
        _ body: Raft__Peer__V1__AppendRequest, entries: [UInt8], from start: Int
    ) throws(RPCStatus) -> AppendRequest {
        let term = Term(body.term)
        let previous = logID(body.previous_term, body.previous_index)
        let batches = try batches(entries, from: start, after: previous, in: term)
        var request = AppendRequest(
            term: term, leader: try node(body.leader), stream: StreamID(rawValue: body.stream),
            sequence: body.sequence, previous: previous, leaderCommit: LogIndex(body.leader_commit), entries: batches)
        if body.carrier != 0 { request.relay = NodeID(body.carrier) }
        for field in UnsafeBufferPointer(start: body.pass_on, count: body.n_pass_on) {
            guard let field = field?.pointee else { continue }
            request.relayTargets.append(
                .init(
                    node: try node(field.node), stream: StreamID(rawValue: field.stream), sequence: field.sequence))
        }
        for field in UnsafeBufferPointer(start: body.traced, count: body.n_traced) {
            guard let field = field?.pointee, let span = TraceContext(text: ProtobufCodec.string(field.trace)) else {
                continue
            }
            request.traced.append(TracedEntry(index: LogIndex(field.index), span: span))
        }
        return request
    }

    // MARK: Helpers

    static func refuse(_ reason: String) -> RPCStatus { RPCStatus(.invalidArgument, reason) }

    static func logID(_ term: UInt64, _ index: UInt64) -> LogID { LogID(term: Term(term), index: LogIndex(index)) }

    static func node(_ id: UInt64) throws(RPCStatus) -> NodeID {
        guard id > 0 else { throw refuse("node id 0") }
        return NodeID(id)
    }

    static func phase(_ phase: VoteRequest.Phase) -> Raft__Peer__V1__VotePhase {
        phase == .vote ? RAFT__PEER__V1__VOTE_PHASE__VOTE : RAFT__PEER__V1__VOTE_PHASE__PRE_VOTE
    }

    static func phase(_ phase: Raft__Peer__V1__VotePhase) throws(RPCStatus) -> VoteRequest.Phase {
        switch phase {
        case RAFT__PEER__V1__VOTE_PHASE__PRE_VOTE: .preVote
        case RAFT__PEER__V1__VOTE_PHASE__VOTE: .vote
        default: throw refuse("vote phase \(phase.rawValue)")
        }
    }
}
