internal import CProtobufC
internal import CRaftProtos

/// Encodes and decodes the messages of Protos/host.proto with protobuf-c.
enum HostCodec {
    private static let maximumTextBytes = 1024

    static func encode(_ messages: [HostMessage], _ compressor: RequestCompressor = .init()) -> [UInt8] {
        // One buffer holds all bodies, and one array all structs, so that a message costs no allocation.
        var bodies: [UInt8] = []
        bodies.reserveCapacity(messages.reduce(0) { $0 + $1.byteCount })
        var blank = Raft__Host__V1__Message()
        raft__host__v1__message__init(&blank)
        var fields = messages.map { message in
            var field = blank
            let start = bodies.count
            (field.kind, field.id) = appendBody(of: message, to: &bodies, compressor)
            field.body.len = bodies.count - start
            return field
        }
        return ProtobufCodec.lending(bodies) { bodies in
            fields.withUnsafeMutableBufferPointer { fields in
                var next = bodies.data
                var pointers = fields.indices.map { position in
                    fields[position].body.data = next
                    next? += fields[position].body.len
                    return fields.baseAddress?.advanced(by: position)
                }
                return pointers.withUnsafeMutableBufferPointer { pointers in
                    var batch = Raft__Host__V1__Batch()
                    raft__host__v1__batch__init(&batch)
                    (batch.messages, batch.n_messages) = (pointers.baseAddress, pointers.count)
                    return ProtobufCodec.encode(batch)
                }
            }
        }
    }

    /// Returns the kind and the id of the message.
    private static func appendBody(
        of message: HostMessage, to bytes: inout [UInt8], _ compressor: RequestCompressor
    ) -> (Raft__Host__V1__Kind, UInt64) {
        switch message {
        case .request(let link, let request):
            compressor.encode(request, to: &bytes)
            return (RAFT__HOST__V1__KIND__REQUEST, link)
        case .reply(let link, let reply):
            PeerCodec.encode(reply, to: &bytes)
            return (RAFT__HOST__V1__KIND__REPLY, link)
        case .open(let link, let hello):
            bytes += PeerCodec.encode(hello)
            return (RAFT__HOST__V1__KIND__OPEN, link)
        case .opened(let link, let hello):
            bytes += PeerCodec.encode(hello)
            return (RAFT__HOST__V1__KIND__OPENED, link)
        case .credit(let count): return (RAFT__HOST__V1__KIND__CREDIT, UInt64(clamping: count))
        case .beat(let beat):
            bytes += packed { fields(of: beat, in: $0) }
            return (RAFT__HOST__V1__KIND__BEAT, 0)
        case .close(let link, let end):
            bytes += packed { fields(of: end, in: $0) }
            return (RAFT__HOST__V1__KIND__CLOSE, link)
        case .ask(let id, let group, let request):
            bytes += packed { fields(of: request, for: group, in: $0) }
            return (RAFT__HOST__V1__KIND__ASK, id)
        case .answer(let id, let result):
            bytes += packed { fields(of: result, in: $0) }
            return (RAFT__HOST__V1__KIND__ANSWER, id)
        }
    }

    private static func packed<Fields>(_ fields: (borrowing MessageArena) -> Fields) -> [UInt8] {
        let arena = MessageArena(budget: .max)
        defer { withExtendedLifetime(arena) {} }
        return ProtobufCodec.encode(fields(arena))
    }

    private static func fields(of beat: HostBeat, in arena: borrowing MessageArena) -> Raft__Host__V1__Beat {
        var body = Raft__Host__V1__Beat()
        raft__host__v1__beat__init(&body)
        (body.address, body.zone) = (arena.string(beat.address), arena.string(beat.zone ?? ""))
        (body.leader_count, body.group_count) = (UInt32(clamping: beat.leaderCount), UInt32(clamping: beat.groupCount))
        (body.is_draining, body.is_stalled) = (beat.isDraining ? 1 : 0, beat.isStalled ? 1 : 0)
        (body.unreachable, body.n_unreachable) = list(beat.unreachable.map(\.rawValue), in: arena)
        let reached = beat.roundTrips.sorted { $0.key < $1.key }
        body.reached = arena.list(reached.map(\.key.rawValue))
        body.n_reached = reached.count
        body.round_trip_microseconds = arena.list(reached.map { UInt64(($0.value / .microseconds(1)).rounded()) })
        body.n_round_trip_microseconds = reached.count
        if let disk = beat.disk {
            (body.disk, body.run, body.opened_at, body.position) = (disk.id, disk.run, disk.openedAt, disk.position)
        }
        body.outdated_run = beat.outdatedRun
        body.has_stalled_group = beat.hasStalledGroup ? 1 : 0
        (body.is_retired, body.deleted_count) = (beat.isRetired ? 1 : 0, UInt64(clamping: beat.deletedCount))
        body.generation = beat.generation.id
        body.cluster_version = UInt32(beat.version.rawValue)
        body.cluster_version_in_use = UInt32(beat.versionsInUse?.cluster.rawValue ?? 0)
        body.service_version_in_use = beat.versionsInUse?.application ?? 0
        body.has_service_version = beat.serviceVersion == nil ? 0 : 1
        body.service_version = beat.serviceVersion ?? 0
        body.memory_level = beat.memoryLevel?.rawValue ?? 0
        body.attempt = beat.generation.attempt
        (body.superseded, body.n_superseded) = list(beat.generation.shared.recordsAfterAttempt, in: arena)
        body.service = beat.service ?? 0
        return body
    }

    private static func fields(of end: LinkEnd, in arena: borrowing MessageArena) -> Raft__Host__V1__Close {
        var body = Raft__Host__V1__Close()
        raft__host__v1__close__init(&body)
        body.kind = UInt32(end.kind.rawValue)
        body.reason = arena.string(end.reason.cut(toBytes: maximumTextBytes))
        return body
    }

    private static func fields(
        of request: GroupRequest, for group: String, in arena: borrowing MessageArena
    ) -> Raft__Host__V1__Question {
        var body = Raft__Host__V1__Question()
        raft__host__v1__question__init(&body)
        body.group = arena.string(group)
        switch request {
        case .inquire: body.request = RAFT__HOST__V1__QUESTION__REQUEST__INQUIRE
        case .claim(let ballot, let founding):
            body.request = RAFT__HOST__V1__QUESTION__REQUEST__CLAIM
            body.ballot = ballot
            body.founding = arena.bytes(founding?.encoded ?? [])
        case .supersede(let generations):
            body.request = RAFT__HOST__V1__QUESTION__REQUEST__SUPERSEDE
            (body.generations, body.n_generations) = list(generations, in: arena)
        case .confirm: body.request = RAFT__HOST__V1__QUESTION__REQUEST__CONFIRM
        case .found(let founding):
            body.request = RAFT__HOST__V1__QUESTION__REQUEST__FOUND
            body.founding = arena.bytes(founding.encoded)
        case .campaign: body.request = RAFT__HOST__V1__QUESTION__REQUEST__CAMPAIGN
        case .join(let replaced, let move):
            body.request = RAFT__HOST__V1__QUESTION__REQUEST__JOIN
            body.replaced = replaced?.rawValue ?? 0
            if let move {
                body.source = move.source.rawValue
                body.moving_generation = move.generation
                (body.other_voters, body.n_other_voters) = list(move.others.map(\.rawValue), in: arena)
            }
        case .move(let source, let target):
            body.request = RAFT__HOST__V1__QUESTION__REQUEST__MOVE
            body.source = source.rawValue
            body.target = target.rawValue
        case .place(let change, let voters):
            (body.voters, body.n_voters) = list(voters.map(\.rawValue), in: arena)
            switch change {
            case .move(let source, let target):
                body.request = RAFT__HOST__V1__QUESTION__REQUEST__PLACE
                body.source = source.rawValue
                body.target = target.rawValue
            case .keep(let kept):
                body.request = RAFT__HOST__V1__QUESTION__REQUEST__KEEP_VOTERS
                (body.kept, body.n_kept) = list(kept.map(\.rawValue), in: arena)
            }
        case .listDeleted(let position):
            body.request = RAFT__HOST__V1__QUESTION__REQUEST__LIST_DELETED
            body.skipped_count = UInt64(clamping: position)
        case .retire: body.request = RAFT__HOST__V1__QUESTION__REQUEST__RETIRE
        case .end: body.request = RAFT__HOST__V1__QUESTION__REQUEST__END
        case .bury(let lineage):
            body.request = RAFT__HOST__V1__QUESTION__REQUEST__BURY
            (body.generations, body.n_generations) = list(lineage, in: arena)
        case .catchUp: body.request = RAFT__HOST__V1__QUESTION__REQUEST__CATCH_UP
        }
        return body
    }

    private static func fields(
        of result: Result<GroupReport, RaftError>, in arena: borrowing MessageArena
    ) -> Raft__Host__V1__Answer {
        var body = Raft__Host__V1__Answer()
        raft__host__v1__answer__init(&body)
        switch result {
        case .failure(let error):
            body.code = arena.string(error.code.description)
            body.message = arena.string(error.message.cut(toBytes: maximumTextBytes))
        case .success(let report):
            (body.knowledge, body.incarnation) = (UInt32(report.knowledge.rawValue), report.incarnation.rawValue)
            body.founding = arena.bytes(report.founding?.encoded ?? [])
            body.configuration = arena.bytes(report.configuration?.encoded ?? [])
            (body.leader, body.generation) = (report.leader?.rawValue ?? 0, report.generation ?? 0)
            (body.is_done, body.is_starting) = (report.isDone ? 1 : 0, report.isStarting ? 1 : 0)
            (body.last_term, body.last_index) = (report.last.term.rawValue, report.last.index.rawValue)
            body.stop_reason = arena.string((report.stopReason ?? "").cut(toBytes: maximumTextBytes))
            (body.ended, body.n_ended) = list(report.ended, in: arena)
            (body.is_damaged, body.was_deleted) = (report.isDamaged ? 1 : 0, report.wasDeleted ? 1 : 0)
            (body.stalled, body.n_stalled) = list(report.stalled.map(\.rawValue), in: arena)
            body.progress = report.progress
            body.deleted = arena.strings(report.deletedNames)
            body.n_deleted = report.deletedNames.count
            var memory = Raft__Host__V1__Memory()
            raft__host__v1__memory__init(&memory)
            (memory.promised, memory.accepted) = (report.claim.promised, report.claim.accepted)
            memory.claimed = arena.bytes(report.claim.founding?.encoded ?? [])
            (memory.met, memory.n_met) = list(report.met.map(\.rawValue), in: arena)
            memory.is_recovering = report.isRecovering ? 1 : 0
            memory.is_outvoted = report.isOutvoted ? 1 : 0
            memory.damaged_term = report.endBeforeDamage?.term.rawValue ?? 0
            memory.damaged_index = report.endBeforeDamage?.index.rawValue ?? 0
            body.memory = arena.one(memory)
        }
        return body
    }

    private static func list(_ numbers: [UInt64], in arena: borrowing MessageArena) -> (
        UnsafeMutablePointer<UInt64>?, Int
    ) {
        (arena.list(numbers), numbers.count)
    }

    // MARK: Decoding

    static func decode(_ bytes: [UInt8], heardHello: ([UInt8]) -> Void = { _ in }) throws(RPCStatus) -> [HostMessage] {
        // A batch has at most a few thousand messages.
        try ProtobufCodec.decode(bytes, budget: bytes.count + (1 << 20), unpack: raft__host__v1__batch__unpack) {
            batch throws(RPCStatus) in
            var messages: [HostMessage] = []
            messages.reserveCapacity(batch.pointee.n_messages)
            for case let message? in UnsafeBufferPointer(start: batch.pointee.messages, count: batch.pointee.n_messages)
            {
                let (kind, field) = (message.pointee.kind, message.pointee.body)
                let body = UnsafeBufferPointer(start: field.data, count: field.len)
                if kind == RAFT__HOST__V1__KIND__OPENED { heardHello(Array(body)) }
                messages.append(try decode(kind, message.pointee.id, body))
            }
            return messages
        }
    }

    private static func decode(_ kind: Raft__Host__V1__Kind, _ id: UInt64, _ body: UnsafeBufferPointer<UInt8>)
        throws(RPCStatus)
        -> HostMessage
    {
        switch kind {
        case RAFT__HOST__V1__KIND__REQUEST: return .request(link: id, try PeerCodec.decodeRequest(in: body))
        case RAFT__HOST__V1__KIND__REPLY: return .reply(link: id, try PeerCodec.decodeReply(in: body))
        case RAFT__HOST__V1__KIND__OPEN: return .open(link: id, try PeerCodec.decodeHello(Array(body)))
        case RAFT__HOST__V1__KIND__OPENED: return .opened(link: id, try PeerCodec.decodeHello(Array(body)))
        case RAFT__HOST__V1__KIND__CREDIT: return .credit(Int(clamping: id))
        case RAFT__HOST__V1__KIND__BEAT:
            return try ProtobufCodec.decode(in: body, budget: 65_536, unpack: raft__host__v1__beat__unpack) {
                let zone = ProtobufCodec.string($0.pointee.zone)
                var beat = HostBeat(address: ProtobufCodec.string($0.pointee.address), zone: zone.isEmpty ? nil : zone)
                (beat.leaderCount, beat.isDraining) = (Int($0.pointee.leader_count), $0.pointee.is_draining != 0)
                let field = $0.pointee
                (beat.isStalled, beat.outdatedRun) = (field.is_stalled != 0, field.outdated_run)
                beat.hasStalledGroup = field.has_stalled_group != 0
                beat.version = ClusterVersion(rawValue: UInt16(clamping: field.cluster_version))
                if field.cluster_version_in_use > 0 {
                    beat.versionsInUse = SupportedVersions(
                        cluster: ClusterVersion(rawValue: UInt16(clamping: field.cluster_version_in_use)),
                        application: field.service_version_in_use)
                }
                beat.serviceVersion = field.has_service_version == 0 ? nil : field.service_version
                beat.memoryLevel = MemoryLevel(rawValue: field.memory_level)
                beat.groupCount = Int(field.group_count)
                (beat.isRetired, beat.deletedCount) = (field.is_retired != 0, Int(clamping: field.deleted_count))
                beat.unreachable = numbers(field.unreachable, field.n_unreachable).map { NodeID($0) }
                let times = numbers(field.round_trip_microseconds, field.n_round_trip_microseconds)
                for (host, time) in zip(numbers(field.reached, field.n_reached), times) {
                    beat.roundTrips[NodeID(host)] = .microseconds(UInt32(clamping: time))
                }
                let records = numbers(field.superseded, field.n_superseded)
                beat.generation = HostGeneration(
                    ClusterGeneration(id: field.generation, records: records, attempt: UInt64(field.attempt)))
                beat.service = field.service == 0 ? nil : field.service
                if field.disk != 0 {
                    beat.disk = DiskState(
                        id: field.disk, run: field.run, openedAt: field.opened_at, position: field.position)
                }
                return .beat(beat)
            }
        case RAFT__HOST__V1__KIND__CLOSE:
            return try ProtobufCodec.decode(in: body, budget: 8192, unpack: raft__host__v1__close__unpack) {
                let kind = LinkEnd.Kind(rawValue: UInt8(clamping: $0.pointee.kind)) ?? .ordinary
                return .close(link: id, LinkEnd(ProtobufCodec.string($0.pointee.reason), kind))
            }
        case RAFT__HOST__V1__KIND__ASK:
            return try ProtobufCodec.decode(in: body, budget: 1 << 20, unpack: raft__host__v1__question__unpack) {
                question throws(RPCStatus) in
                .ask(id: id, group: ProtobufCodec.string(question.pointee.group), try request(question.pointee))
            }
        case RAFT__HOST__V1__KIND__ANSWER:
            return try ProtobufCodec.decode(in: body, budget: 1 << 20, unpack: raft__host__v1__answer__unpack) {
                answer throws(RPCStatus) in
                .answer(id: id, try result(answer.pointee))
            }
        default: throw unknown("message")
        }
    }

    private static func request(_ question: Raft__Host__V1__Question) throws(RPCStatus) -> GroupRequest {
        let generations = numbers(question.generations, question.n_generations)
        let voters = numbers(question.voters, question.n_voters).map { NodeID($0) }
        let source = NodeID(question.source)
        let target = NodeID(question.target)
        switch question.request {
        case RAFT__HOST__V1__QUESTION__REQUEST__INQUIRE: return .inquire
        case RAFT__HOST__V1__QUESTION__REQUEST__CLAIM:
            return .claim(ballot: question.ballot, try configuration(question.founding))
        case RAFT__HOST__V1__QUESTION__REQUEST__SUPERSEDE: return .supersede(generations)
        case RAFT__HOST__V1__QUESTION__REQUEST__CONFIRM: return .confirm
        case RAFT__HOST__V1__QUESTION__REQUEST__FOUND:
            if let founding = try configuration(question.founding) { return .found(founding) }
        case RAFT__HOST__V1__QUESTION__REQUEST__CAMPAIGN: return .campaign
        case RAFT__HOST__V1__QUESTION__REQUEST__JOIN:
            let others = numbers(question.other_voters, question.n_other_voters).map { NodeID($0) }
            return .join(
                replacing: question.replaced == 0 ? nil : Incarnation(rawValue: question.replaced),
                for: source == 0 ? nil : Move(of: question.moving_generation, from: source, beside: others))
        case RAFT__HOST__V1__QUESTION__REQUEST__MOVE: return .move(from: source, to: target)
        case RAFT__HOST__V1__QUESTION__REQUEST__PLACE: return .place(.move(from: source, to: target), voters: voters)
        case RAFT__HOST__V1__QUESTION__REQUEST__KEEP_VOTERS where question.n_kept > 0:
            return .place(.keep(numbers(question.kept, question.n_kept).map { NodeID($0) }), voters: voters)
        case RAFT__HOST__V1__QUESTION__REQUEST__LIST_DELETED:
            return .listDeleted(from: Int(clamping: question.skipped_count))
        case RAFT__HOST__V1__QUESTION__REQUEST__RETIRE: return .retire
        case RAFT__HOST__V1__QUESTION__REQUEST__END: return .end
        case RAFT__HOST__V1__QUESTION__REQUEST__BURY: return .bury(generations)
        case RAFT__HOST__V1__QUESTION__REQUEST__CATCH_UP: return .catchUp
        default: break
        }
        throw unknown("question")
    }

    private static func result(_ answer: Raft__Host__V1__Answer) throws(RPCStatus) -> Result<GroupReport, RaftError> {
        let code = ProtobufCodec.string(answer.code)
        guard code.isEmpty else {
            return .failure(
                RaftError(RaftError.Code(named: code), ProtobufCodec.string(answer.message), outcome: .unknown))
        }
        guard let knowledge = GroupReport.Knowledge(rawValue: UInt8(clamping: answer.knowledge)) else {
            throw unknown("answer")
        }
        var report = GroupReport(knowledge, Incarnation(rawValue: answer.incarnation))
        report.founding = try configuration(answer.founding)
        report.configuration = try configuration(answer.configuration)
        (report.leader, report.isDone) = (answer.leader == 0 ? nil : NodeID(answer.leader), answer.is_done != 0)
        report.ended = numbers(answer.ended, answer.n_ended)
        if let memory = answer.memory?.pointee {
            (report.claim.promised, report.claim.accepted) = (memory.promised, memory.accepted)
            report.claim.founding = try configuration(memory.claimed)
            report.isRecovering = memory.is_recovering != 0
            report.isOutvoted = memory.is_outvoted != 0
            if memory.damaged_index != 0 {
                report.endBeforeDamage = LogID(term: Term(memory.damaged_term), index: LogIndex(memory.damaged_index))
            }
            report.met = numbers(memory.met, memory.n_met).map { Incarnation(rawValue: $0) }
        }
        (report.isDamaged, report.wasDeleted) = (answer.is_damaged != 0, answer.was_deleted != 0)
        report.stalled = numbers(answer.stalled, answer.n_stalled).map { NodeID($0) }
        report.progress = answer.progress
        report.deletedNames = UnsafeBufferPointer(start: answer.deleted, count: answer.n_deleted).map {
            ProtobufCodec.string($0)
        }
        report.isStarting = answer.is_starting != 0
        report.generation = answer.generation == 0 ? nil : answer.generation
        report.last = LogID(term: Term(answer.last_term), index: LogIndex(answer.last_index))
        let reason = ProtobufCodec.string(answer.stop_reason)
        report.stopReason = reason.isEmpty ? nil : reason
        return .success(report)
    }

    private static func numbers(_ first: UnsafeMutablePointer<UInt64>?, _ count: Int) -> [UInt64] {
        Array(UnsafeBufferPointer(start: first, count: count))
    }

    private static func configuration(_ field: ProtobufCBinaryData) throws(RPCStatus) -> ClusterConfiguration? {
        guard field.len > 0 else { return nil }
        do { return try ClusterConfiguration(decoding: ProtobufCodec.bytes(field)) } catch {
            throw RPCStatus(.invalidArgument, error.message)
        }
    }

    private static func unknown(_ what: String) -> RPCStatus {
        RPCStatus(.invalidArgument, "an unknown kind of \(what); the host may be of a newer release")
    }
}
