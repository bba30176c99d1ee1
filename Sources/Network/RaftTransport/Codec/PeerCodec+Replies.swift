internal import CProtobufC
internal import CRaftProtos
package import Raft

/// Replies and the hello.
extension PeerCodec {
    static func encode(_ reply: PeerReply) -> [UInt8] {
        var bytes: [UInt8] = []
        encode(reply, to: &bytes)
        return bytes
    }

    package static func encode(_ reply: PeerReply, to bytes: inout [UInt8]) {
        switch reply {
        case .vote(let vote):
            var body = Raft__Peer__V1__VoteReply()
            raft__peer__v1__vote_reply__init(&body)
            body.phase = phase(vote.phase)
            body.round = vote.round
            body.wall_clock = vote.wallClock
            body.term = vote.term.rawValue
            body.is_granted = vote.isGranted ? 1 : 0
            pack(&body, as: RAFT__PEER__V1__PEER_REPLY__BODY_VOTE, to: &bytes)
        case .append(let append):
            var body = Raft__Peer__V1__AppendReply()
            raft__peer__v1__append_reply__init(&body)
            body.term = append.term.rawValue
            body.stream = append.stream.rawValue
            body.sequence = append.sequence
            body.waives_notice = append.waivesNotice ? 1 : 0
            switch append.outcome {
            case .accepted(let through):
                body.outcome = RAFT__PEER__V1__APPEND_OUTCOME__ACCEPTED
                body.index = through.rawValue
            case .conflict(let previous, let hint):
                body.outcome = RAFT__PEER__V1__APPEND_OUTCOME__CONFLICT
                body.index = previous.rawValue
                body.hint_term = hint.term.rawValue
                body.hint_index = hint.index.rawValue
            case .rejected: body.outcome = RAFT__PEER__V1__APPEND_OUTCOME__REJECTED
            }
            pack(&body, as: RAFT__PEER__V1__PEER_REPLY__BODY_APPEND, to: &bytes)
        case .heartbeat(let heartbeat):
            var body = Raft__Peer__V1__HeartbeatReply()
            raft__peer__v1__heartbeat_reply__init(&body)
            body.term = heartbeat.term.rawValue
            body.stream = heartbeat.stream.rawValue
            body.round = heartbeat.round
            body.is_rejected = heartbeat.isRejected ? 1 : 0
            body.mark = heartbeat.mark
            body.wall_clock = heartbeat.wallClock
            body.pause_milliseconds = UInt32(heartbeat.pauseMilliseconds)
            body.write_milliseconds = UInt32(heartbeat.writeMilliseconds)
            body.failed_links = UInt32(heartbeat.failedLinkCount)
            body.is_full = heartbeat.isFull ? 1 : 0
            body.is_trapped = heartbeat.isTrapped ? 1 : 0
            if let digest = heartbeat.digest, digest.scope != 0 {
                (body.coded_digest_index, body.digest_scope) = (digest.index.rawValue, digest.scope)
            } else {
                body.digest_index = heartbeat.digest?.index.rawValue ?? 0
            }
            (body.is_backlogged, body.capacity) = (heartbeat.isBacklogged ? 1 : 0, heartbeat.capacity)
            body.digest = heartbeat.digest?.value ?? 0
            body.has_changed_zone = heartbeat.hasChangedZone ? 1 : 0
            body.is_witness = heartbeat.isWitness ? 1 : 0
            body.needed_state = heartbeat.neededState?.rawValue ?? 0
            body.last_applied = heartbeat.lastApplied?.rawValue ?? 0
            body.has_last_applied = heartbeat.lastApplied == nil ? 0 : 1
            body.takes_passed_on = heartbeat.acceptsRelayed ? 1 : 0
            var zone = heartbeat.zone.map { Array($0.utf8CString) } ?? []
            var reached = heartbeat.reached.map(\.rawValue)
            var missing = (heartbeat.missingPeers ?? []).map(\.rawValue)
            body.has_missing_peers = heartbeat.missingPeers == nil ? 0 : 1
            body.declines_leadership = heartbeat.declinesLeadership ? 1 : 0
            zone.withUnsafeMutableBufferPointer { zone in
                if !zone.isEmpty { body.zone = zone.baseAddress }
                reached.withUnsafeMutableBufferPointer { reached in
                    (body.reached, body.n_reached) = (reached.baseAddress, reached.count)
                    missing.withUnsafeMutableBufferPointer { missing in
                        body.missing_peers = missing.baseAddress
                        body.n_missing_peers = missing.count
                        pack(body, adding: heartbeat.state, heartbeat.roundTrips, to: &bytes)
                    }
                }
            }
        case .snapshot(let snapshot):
            var body = Raft__Peer__V1__SnapshotReply()
            raft__peer__v1__snapshot_reply__init(&body)
            body.term = snapshot.term.rawValue
            body.stream = snapshot.stream.rawValue
            body.builder = snapshot.snapshot.builder.rawValue
            body.number = snapshot.snapshot.number
            switch snapshot.outcome {
            case .rejected: body.outcome = RAFT__PEER__V1__SNAPSHOT_OUTCOME__SNAPSHOT_REJECTED
            case .received(let offset):
                body.outcome = RAFT__PEER__V1__SNAPSHOT_OUTCOME__SNAPSHOT_RECEIVED
                body.position = offset
            case .installed(let index):
                body.outcome = RAFT__PEER__V1__SNAPSHOT_OUTCOME__SNAPSHOT_INSTALLED
                body.position = index.rawValue
            case .unable: body.outcome = RAFT__PEER__V1__SNAPSHOT_OUTCOME__SNAPSHOT_UNABLE
            }
            pack(&body, as: RAFT__PEER__V1__PEER_REPLY__BODY_SNAPSHOT, to: &bytes)
        case .readIndex(let answer):
            var body = Raft__Peer__V1__ReadIndexReply()
            raft__peer__v1__read_index_reply__init(&body)
            body.term = answer.term.rawValue
            body.id = answer.id
            body.has_index = answer.index == nil ? 0 : 1
            body.index = answer.index?.rawValue ?? 0
            if let knowledge = answer.knowledge {
                body.has_knowledge = 1
                body.committed_term = knowledge.committed.term.rawValue
                body.committed_index = knowledge.committed.index.rawValue
                body.last_log_term = knowledge.last.term.rawValue
                body.last_log_index = knowledge.last.index.rawValue
            }
            pack(&body, as: RAFT__PEER__V1__PEER_REPLY__BODY_READ_INDEX, to: &bytes)
        case .forward(let forward): encode(forward, to: &bytes)
        }
    }

    private static func pack(
        _ body: Raft__Peer__V1__HeartbeatReply, adding state: StateReport, _ roundTrips: QuorumDistances.Report,
        to bytes: inout [UInt8]
    ) {
        var body = body
        body.build = state.build
        body.unsealed_from = state.unsealedFrom?.rawValue ?? 0
        body.differs_from_other_build = state.difference?.isFromOtherBuild == true ? 1 : 0
        body.declares_change = state.declaresChange ? 1 : 0
        body.offers_state = state.isOffered ? 1 : 0
        var difference = state.difference.map { Array($0.text.utf8CString) } ?? []
        var field = state.field.map { Array($0.cut(toBytes: StateDifference.maximumTextBytes).utf8CString) } ?? []
        difference.withUnsafeMutableBufferPointer { difference in
            if !difference.isEmpty { body.difference = difference.baseAddress }
            field.withUnsafeMutableBufferPointer { field in
                if !field.isEmpty { body.differing_field = field.baseAddress }
                pack(body, adding: roundTrips, to: &bytes)
            }
        }
    }

    private static func stateReport(in body: Raft__Peer__V1__HeartbeatReply) -> StateReport {
        var report = StateReport(
            build: body.build, unsealedFrom: body.unsealed_from == 0 ? nil : LogIndex(body.unsealed_from))
        let difference = ProtobufCodec.string(body.difference)
        if !difference.isEmpty { report.difference = StateDifference(difference) }
        report.difference?.isFromOtherBuild = body.differs_from_other_build != 0
        report.declaresChange = body.declares_change != 0
        report.isOffered = body.offers_state != 0
        let field = ProtobufCodec.string(body.differing_field)
        if !field.isEmpty { report.field = field.cut(toBytes: StateDifference.maximumTextBytes) }
        return report
    }

    private static func pack(
        _ body: Raft__Peer__V1__HeartbeatReply, adding roundTrips: QuorumDistances.Report, to bytes: inout [UInt8]
    ) {
        var body = body
        let sorted = roundTrips.sorted { $0.key < $1.key }
        var peers = sorted.map(\.key.rawValue)
        var times = sorted.map { UInt32(clamping: $0.value.wholeNanoseconds / 1000) }
        peers.withUnsafeMutableBufferPointer { peers in
            times.withUnsafeMutableBufferPointer { times in
                body.measured_peers = peers.baseAddress
                body.n_measured_peers = peers.count
                body.round_trip_microseconds = times.baseAddress
                body.n_round_trip_microseconds = times.count
                pack(&body, as: RAFT__PEER__V1__PEER_REPLY__BODY_HEARTBEAT, to: &bytes)
            }
        }
    }

    private static func roundTrips(in body: Raft__Peer__V1__HeartbeatReply) throws(RPCStatus) -> QuorumDistances.Report
    {
        let peers = UnsafeBufferPointer(start: body.measured_peers, count: body.n_measured_peers)
        let times = UnsafeBufferPointer(start: body.round_trip_microseconds, count: body.n_round_trip_microseconds)
        guard peers.count == times.count, peers.count <= ClusterConfiguration.maximumMemberCount else {
            throw refuse("round trips")
        }
        var report = QuorumDistances.Report()
        for (peer, time) in zip(peers, times) { report[NodeID(peer)] = .microseconds(time) }
        return report
    }

    /// Appends a `PeerReply` around the generated message `body`.
    static func pack(
        _ body: UnsafeMutableRawPointer, as kind: Raft__Peer__V1__PeerReply__BodyCase, to bytes: inout [UInt8]
    ) {
        var envelope = Raft__Peer__V1__PeerReply()
        raft__peer__v1__peer_reply__init(&envelope)
        // The cases of a oneof share one pointer.
        (envelope.body_case, envelope.vote) = (kind, body.assumingMemoryBound(to: Raft__Peer__V1__VoteReply.self))
        ProtobufCodec.pack(&envelope, to: &bytes)
    }

    /// The tag of `PeerReply.forward`: field 6, length-delimited.
    private static let forwardTag: UInt8 = 6 << 3 | 2

    static func decodeReply(_ bytes: [UInt8]) throws(RPCStatus) -> PeerReply {
        try bytes.withUnsafeBufferPointer(decodeReply(in:))
    }

    package static func decodeReply(in bytes: UnsafeBufferPointer<UInt8>) throws(RPCStatus) -> PeerReply {
        // The budget grows with the message: a command's output can be long. It is unpacked only once.
        let budget = bytes.first == forwardTag ? budget + bytes.count : budget
        return try ProtobufCodec.decode(in: bytes, budget: budget, unpack: raft__peer__v1__peer_reply__unpack) {
            envelope throws(RPCStatus) in
            switch envelope.pointee.body_case {
            case RAFT__PEER__V1__PEER_REPLY__BODY_VOTE:
                guard let body = envelope.pointee.vote?.pointee else { throw refuse("no body") }
                var reply = VoteReply(
                    phase: try phase(body.phase), round: body.round, term: Term(body.term),
                    isGranted: body.is_granted != 0)
                reply.wallClock = body.wall_clock
                return .vote(reply)
            case RAFT__PEER__V1__PEER_REPLY__BODY_APPEND:
                guard let body = envelope.pointee.append?.pointee else { throw refuse("no body") }
                let outcome: AppendReply.Outcome
                switch body.outcome {
                case RAFT__PEER__V1__APPEND_OUTCOME__ACCEPTED: outcome = .accepted(through: LogIndex(body.index))
                case RAFT__PEER__V1__APPEND_OUTCOME__CONFLICT:
                    outcome = .conflict(
                        previous: LogIndex(body.index), hint: logID(body.hint_term, body.hint_index))
                case RAFT__PEER__V1__APPEND_OUTCOME__REJECTED: outcome = .rejected
                default: throw refuse("append outcome \(body.outcome.rawValue)")
                }
                var reply = AppendReply(
                    term: Term(body.term), stream: StreamID(rawValue: body.stream), sequence: body.sequence,
                    outcome: outcome)
                reply.waivesNotice = body.waives_notice != 0
                return .append(reply)
            case RAFT__PEER__V1__PEER_REPLY__BODY_HEARTBEAT:
                guard let body = envelope.pointee.heartbeat?.pointee else { throw refuse("no body") }
                var zone = ProtobufCodec.string(body.zone)
                guard zone.isEmpty || ClusterConfiguration.fault(ofZone: zone) == nil else { throw refuse("zone") }
                // An earlier release allows more names. Its member works, but its zone is not recorded.
                if !zone.isEmpty, MemberText.fault(ofZone: zone) != nil { zone = "" }
                var reply = HeartbeatReply(
                    term: Term(body.term), stream: StreamID(rawValue: body.stream), round: body.round,
                    isRejected: body.is_rejected != 0, mark: body.mark, isFull: body.is_full != 0,
                    digest: body.digest_index == 0
                        ? nil : StateDigest(index: LogIndex(body.digest_index), value: body.digest),
                    zone: zone.isEmpty ? nil : zone, acceptsRelayed: body.takes_passed_on != 0)
                if body.digest_scope != 0, body.coded_digest_index != 0 {
                    reply.digest = StateDigest(index: LogIndex(body.coded_digest_index), value: body.digest)
                    reply.digest?.scope = body.digest_scope
                }
                reply.hasChangedZone = body.has_changed_zone != 0
                reply.isWitness = body.is_witness != 0
                reply.pauseMilliseconds = UInt16(clamping: body.pause_milliseconds)
                reply.writeMilliseconds = UInt16(clamping: body.write_milliseconds)
                reply.failedLinkCount = UInt8(clamping: body.failed_links)
                reply.wallClock = body.wall_clock
                if body.needed_state != 0 { reply.neededState = LogIndex(body.needed_state) }
                reply.state = stateReport(in: body)
                if body.has_last_applied != 0 { reply.lastApplied = LogIndex(body.last_applied) }
                (reply.isBacklogged, reply.capacity) = (body.is_backlogged != 0, body.capacity)
                guard body.n_reached <= ClusterConfiguration.maximumMemberCount else { throw refuse("reached") }
                reply.reached = UnsafeBufferPointer(start: body.reached, count: body.n_reached).map { NodeID($0) }
                reply.isTrapped = body.is_trapped != 0
                reply.declinesLeadership = body.declines_leadership != 0
                if body.has_missing_peers != 0 {
                    let missing = UnsafeBufferPointer(start: body.missing_peers, count: body.n_missing_peers)
                    guard missing.count <= ClusterConfiguration.maximumMemberCount else {
                        throw refuse("missing peers")
                    }
                    reply.missingPeers = missing.map { NodeID($0) }
                }
                reply.roundTrips = try roundTrips(in: body)
                return .heartbeat(reply)
            case RAFT__PEER__V1__PEER_REPLY__BODY_READ_INDEX:
                guard let body = envelope.pointee.read_index?.pointee else { throw refuse("no body") }
                var reply = ReadIndexReply(
                    term: Term(body.term), id: body.id, index: body.has_index != 0 ? LogIndex(body.index) : nil)
                if body.has_knowledge != 0 {
                    reply.knowledge = ReadIndexReply.Knowledge(
                        committed: LogID(term: Term(body.committed_term), index: LogIndex(body.committed_index)),
                        last: LogID(term: Term(body.last_log_term), index: LogIndex(body.last_log_index)))
                }
                return .readIndex(reply)
            case RAFT__PEER__V1__PEER_REPLY__BODY_SNAPSHOT:
                guard let body = envelope.pointee.snapshot?.pointee else { throw refuse("no body") }
                return .snapshot(
                    SnapshotReply(
                        term: Term(body.term), stream: StreamID(rawValue: body.stream),
                        snapshot: SnapshotID(builder: Incarnation(rawValue: body.builder), number: body.number),
                        outcome: try snapshotOutcome(body)))
            case RAFT__PEER__V1__PEER_REPLY__BODY_FORWARD:
                guard let body = envelope.pointee.forward?.pointee else { throw refuse("no body") }
                return .forward(try decode(body))
            default: throw refuse("a reply of an unknown kind; the peer may be of a newer version")
            }
        }
    }

    private static func snapshotOutcome(
        _ body: Raft__Peer__V1__SnapshotReply
    ) throws(RPCStatus) -> SnapshotReply.Outcome {
        switch body.outcome {
        case RAFT__PEER__V1__SNAPSHOT_OUTCOME__SNAPSHOT_REJECTED: .rejected
        case RAFT__PEER__V1__SNAPSHOT_OUTCOME__SNAPSHOT_RECEIVED: .received(through: body.position)
        case RAFT__PEER__V1__SNAPSHOT_OUTCOME__SNAPSHOT_INSTALLED: .installed(through: LogIndex(body.position))
        case RAFT__PEER__V1__SNAPSHOT_OUTCOME__SNAPSHOT_UNABLE: .unable
        default: throw refuse("snapshot outcome \(body.outcome.rawValue)")
        }
    }

    package static func encode(_ hello: Hello, generation: ClusterGeneration? = nil) -> [UInt8] {
        let arena = MessageArena(budget: 4096)
        var message = Raft__Peer__V1__Hello()
        raft__peer__v1__hello__init(&message)
        message.cluster = arena.string(hello.cluster)
        message.node = hello.node.rawValue
        message.incarnation = hello.incarnation.rawValue
        message.has_bootstrap = hello.bootstrap == nil ? 0 : 1
        message.bootstrap = hello.bootstrap ?? 0
        message.configuration_term = hello.configuration.term.rawValue
        message.configuration_index = hello.configuration.index.rawValue
        message.history = hello.history?.id ?? 0
        message.takes_compressed = Zstandard.shared == nil ? 0 : 1
        message.takes_forwarded_batches = 1
        message.version = UInt32(hello.versions.cluster.rawValue)
        message.application_version = hello.versions.application
        message.is_witness = hello.isWitness ? 1 : 0
        message.generation = generation?.fields(in: arena)
        message.is_rejoining = hello.isRejoining ? 1 : 0
        message.is_history_committed = hello.history?.isCommitted == true ? 1 : 0
        return ProtobufCodec.encode(message)
    }

    /// The forms of requests that a node can read beyond those of the first release.
    struct Abilities {
        var takesCompressed = false
        var takesForwardedBatches = false
    }

    /// They are not part of a decoded ``Hello``, because a program's own transport may be unable to carry these forms.
    static func abilities(hello bytes: [UInt8]) -> Abilities {
        let found = try? ProtobufCodec.decode(bytes, budget: budget, unpack: raft__peer__v1__hello__unpack) {
            Abilities(
                takesCompressed: $0.pointee.takes_compressed != 0,
                takesForwardedBatches: $0.pointee.takes_forwarded_batches != 0)
        }
        return found ?? Abilities()
    }

    /// The ``SupersededList`` in a hello.
    static func generation(hello bytes: [UInt8]) -> ClusterGeneration? {
        try? ProtobufCodec.decode(bytes, budget: budget, unpack: raft__peer__v1__hello__unpack) {
            ClusterGeneration($0.pointee.generation)
        }
    }

    /// The hello of ``RecoveredMembers``.
    static var recoveryQuestion: [UInt8] {
        var message = Raft__Peer__V1__Hello()
        raft__peer__v1__hello__init(&message)
        message.asks_about_recovery = 1
        return ProtobufCodec.encode(message)
    }

    static func asksAboutRecovery(hello bytes: [UInt8]) throws(RPCStatus) -> Bool {
        try ProtobufCodec.decode(bytes, budget: budget, unpack: raft__peer__v1__hello__unpack) {
            $0.pointee.asks_about_recovery != 0
        }
    }

    package static func decodeHello(_ bytes: [UInt8]) throws(RPCStatus) -> Hello {
        try ProtobufCodec.decode(bytes, budget: budget, unpack: raft__peer__v1__hello__unpack) {
            message throws(RPCStatus) in
            let message = message.pointee
            var hello = Hello(
                cluster: ProtobufCodec.string(message.cluster), node: try node(message.node),
                incarnation: Incarnation(rawValue: message.incarnation),
                bootstrap: message.has_bootstrap != 0 ? message.bootstrap : nil,
                configuration: logID(message.configuration_term, message.configuration_index),
                history: message.history == 0
                    ? nil : ClusterHistory(id: message.history, isCommitted: message.is_history_committed != 0))
            hello.versions = SupportedVersions(
                cluster: max(ClusterVersion(rawValue: UInt16(clamping: message.version)), .first),
                application: message.application_version)
            hello.isWitness = message.is_witness != 0
            hello.isRejoining = message.is_rejoining != 0
            return hello
        }
    }
}
