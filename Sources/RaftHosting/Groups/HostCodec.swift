internal import CProtobufC
internal import CRaftProtos
internal import Raft
internal import RaftGroups
internal import RaftProtocol
internal import RaftTransport

/// Encodes and decodes the messages of Protos/host.proto.
enum HostCodec {
    private static let maximumTextBytes = 1024
    private static let maximumPlainCount = 4096

    static func encode(_ messages: [HostMessage], _ compressor: RequestCompressor = .init()) -> [UInt8] {
        var batch: [UInt8] = []
        batch.reserveCapacity(messages.count * 128)
        for message in messages where !encodePlain(message, into: &batch) {
            let (kind, id, body) = parts(of: message, compressor)
            begin(kind, id, bodyBytes: body.count, in: &batch)
            batch += body
        }
        return batch
    }

    /// Writes a message up to its body. By hand, because the packer would copy each body once more.
    private static func begin(_ kind: Raft__Host__V1__Kind, _ id: UInt64, bodyBytes: Int, in batch: inout [UInt8]) {
        var head = PlainWriter()
        head.put(1, UInt64(kind.rawValue))
        head.put(2, id)
        head.begin(3, byteCount: bodyBytes)
        batch.append(1 << 3 | 2)
        Varint.write(UInt64(head.count + bodyBytes), to: &batch)
        head.append(to: &batch)
    }

    /// Returns false, and writes nothing, unless it is a message of an ordinary write.
    private static func encodePlain(_ message: HostMessage, into batch: inout [UInt8]) -> Bool {
        switch message {
        case .request(let link, .append(let append)):
            let count = append.byteCount
            guard let head = PlainAppend.head(of: append, entryBytes: count) else { return false }
            begin(RAFT__HOST__V1__KIND__REQUEST, link, bodyBytes: head.count + count, in: &batch)
            head.append(to: &batch)
            for entries in append.entries { entries.append(to: &batch) }
        case .reply(let link, .append(let reply)):
            guard let body = PlainAppend.encode(reply) else { return false }
            begin(RAFT__HOST__V1__KIND__REPLY, link, bodyBytes: body.count, in: &batch)
            body.append(to: &batch)
        default: return false
        }
        return true
    }

    private static func parts(of message: HostMessage, _ compressor: RequestCompressor) -> (
        Raft__Host__V1__Kind, UInt64, [UInt8]
    ) {
        var body = WireWriter()
        switch message {
        case .request(let link, let request): return (RAFT__HOST__V1__KIND__REQUEST, link, compressor.encode(request))
        case .reply(let link, let reply): return (RAFT__HOST__V1__KIND__REPLY, link, PeerBytes.encode(reply))
        case .open(let link, let hello): return (RAFT__HOST__V1__KIND__OPEN, link, PeerBytes.encode(hello))
        case .opened(let link, let hello): return (RAFT__HOST__V1__KIND__OPENED, link, PeerBytes.encode(hello))
        case .credit(let count): return (RAFT__HOST__V1__KIND__CREDIT, UInt64(clamping: count), [])
        case .beat(let beat):
            body.put(1, beat.address)
            body.put(2, beat.zone ?? "")
            body.put(3, UInt64(clamping: beat.leaderCount))
            body.put(4, beat.isDraining)
            body.put(5, beat.isStalled)
            body.put(packed: 6, beat.unreachable)
            if let disk = beat.disk {
                body.put(7, disk.id)
                body.put(8, disk.run)
                body.put(9, disk.openedAt)
                body.put(10, disk.position)
            }
            body.put(11, beat.outdatedRun)
            body.put(12, beat.hasStalledGroup)
            body.put(15, UInt64(clamping: beat.groupCount))
            body.put(155, beat.generation.id)
            body.put(packed: 156, beat.generation.superseded)
            return (RAFT__HOST__V1__KIND__BEAT, 0, body.bytes)
        case .close(let link, let end):
            body.put(1, UInt64(end.kind.rawValue))
            body.put(2, end.reason.cut(toBytes: maximumTextBytes))
            return (RAFT__HOST__V1__KIND__CLOSE, link, body.bytes)
        case .ask(let id, let group, let request): return (RAFT__HOST__V1__KIND__ASK, id, encode(request, group))
        case .answer(let id, .failure(let error)):
            body.put(1, error.code.description)
            body.put(2, error.message.cut(toBytes: maximumTextBytes))
            return (RAFT__HOST__V1__KIND__ANSWER, id, body.bytes)
        case .answer(let id, .success(let report)):
            body.put(3, UInt64(report.knowledge.rawValue))
            body.put(4, report.incarnation.rawValue)
            body.put(5, report.founding?.encoded ?? [])
            body.put(6, report.configuration?.encoded ?? [])
            body.put(7, report.leader?.rawValue ?? 0)
            body.put(8, report.isDone)
            body.put(9, report.generation ?? 0)
            body.put(10, report.last.term.rawValue)
            body.put(11, report.last.index.rawValue)
            body.put(12, (report.stopReason ?? "").cut(toBytes: maximumTextBytes))
            body.put(13, report.isStarting)
            body.put(packed: 14, report.ended)
            var memory = WireWriter()
            memory.put(1, report.claim.promised)
            memory.put(2, report.claim.accepted)
            memory.put(3, report.claim.founding?.encoded ?? [])
            memory.put(packed: 4, report.met.map(\.rawValue))
            memory.put(5, report.isRecovering)
            body.put(15, memory.bytes)
            return (RAFT__HOST__V1__KIND__ANSWER, id, body.bytes)
        }
    }

    private static func encode(_ request: GroupRequest, _ group: String) -> [UInt8] {
        var body = WireWriter()
        body.put(1, group)
        switch request {
        case .inquire: body.put(element: 2, 1)
        // 0.3.0 ends the connection at an unknown kind, but answers these two as inquiries.
        case .claim(let ballot, let founding):
            body.put(element: 2, 1)
            body.put(3, founding?.encoded ?? [])
            body.put(7, ballot)
        case .supersede(let generations):
            body.put(element: 2, 1)
            body.put(packed: 8, generations)
        case .confirm: body.put(element: 2, 2)
        case .found(let founding):
            body.put(element: 2, 3)
            body.put(3, founding.encoded)
        case .campaign: body.put(element: 2, 4)
        case .join(let replaced, let move):
            body.put(element: 2, 5)
            body.put(4, replaced?.rawValue ?? 0)
            body.put(5, move?.source.rawValue ?? 0)
            body.put(packed: 8, move.map { [$0.generation] } ?? [])
            body.put(packed: 9, move?.others ?? [])
        case .move(let source, let target):
            body.put(element: 2, 6)
            body.put(5, source.rawValue)
            body.put(6, target.rawValue)
        case .end: body.put(element: 2, 7)
        case .bury(let lineage):
            body.put(element: 2, 8)
            body.put(packed: 8, lineage)
        case .catchUp: body.put(element: 2, 9)
        }
        return body.bytes
    }

    // MARK: Decoding

    static func decode(_ bytes: [UInt8], heardHello: ([UInt8]) -> Void = { _ in }) throws(RPCStatus) -> [HostMessage] {
        if let messages = bytes.withUnsafeBytes({ decodePlain($0, heardHello) }) { return messages }
        return try unpack(bytes, heardHello)
    }

    /// Nil unless the batch is intact, and written as ``encode(_:_:)`` does.
    private static func decodePlain(_ bytes: UnsafeRawBufferPointer, _ heardHello: ([UInt8]) -> Void) -> [HostMessage]?
    {
        var (batch, messages) = (PlainReader(bytes), [HostMessage]())
        messages.reserveCapacity(min(bytes.count / 32, 512))
        while !batch.isComplete {
            var fields = PlainReader(UnsafeRawBufferPointer(batch.bytes(1)))
            let (number, id, body) = (fields.number(1), fields.number(2), fields.bytes(3))
            guard fields.isComplete, body.baseAddress != nil, messages.count < maximumPlainCount else { return nil }
            let kind = Raft__Host__V1__Kind(UInt32(clamping: number))
            if kind == RAFT__HOST__V1__KIND__REQUEST, let append = PlainAppend.request(UnsafeRawBufferPointer(body)) {
                messages.append(.request(link: id, .append(append)))
            } else if kind == RAFT__HOST__V1__KIND__REPLY, let reply = PlainAppend.reply(UnsafeRawBufferPointer(body)) {
                messages.append(.reply(link: id, .append(reply)))
            } else {
                if kind == RAFT__HOST__V1__KIND__OPENED { heardHello(Array(body)) }
                guard let message = try? decode(kind, id, Array(body)) else { return nil }
                messages.append(message)
            }
        }
        return messages
    }

    static func unpack(_ bytes: [UInt8], _ heardHello: ([UInt8]) -> Void) throws(RPCStatus) -> [HostMessage] {
        // A batch has at most a few thousand messages.
        try ProtobufCodec.decode(bytes, budget: bytes.count + (1 << 20), unpack: raft__host__v1__batch__unpack) {
            batch throws(RPCStatus) in
            var messages: [HostMessage] = []
            messages.reserveCapacity(batch.pointee.n_messages)
            for case let message? in UnsafeBufferPointer(start: batch.pointee.messages, count: batch.pointee.n_messages)
            {
                let (kind, body) = (message.pointee.kind, ProtobufCodec.bytes(message.pointee.body))
                if kind == RAFT__HOST__V1__KIND__OPENED { heardHello(body) }
                messages.append(try decode(kind, message.pointee.id, body))
            }
            return messages
        }
    }

    private static func decode(_ kind: Raft__Host__V1__Kind, _ id: UInt64, _ body: [UInt8]) throws(RPCStatus)
        -> HostMessage
    {
        switch kind {
        case RAFT__HOST__V1__KIND__REQUEST: return .request(link: id, try PeerBytes.request(body))
        case RAFT__HOST__V1__KIND__REPLY: return .reply(link: id, try PeerBytes.reply(body))
        case RAFT__HOST__V1__KIND__OPEN: return .open(link: id, try PeerBytes.hello(body))
        case RAFT__HOST__V1__KIND__OPENED: return .opened(link: id, try PeerBytes.hello(body))
        case RAFT__HOST__V1__KIND__CREDIT: return .credit(Int(clamping: id))
        case RAFT__HOST__V1__KIND__BEAT:
            return try ProtobufCodec.decode(body, budget: 65_536, unpack: raft__host__v1__beat__unpack) {
                let zone = ProtobufCodec.string($0.pointee.zone)
                var beat = HostBeat(address: ProtobufCodec.string($0.pointee.address), zone: zone.isEmpty ? nil : zone)
                (beat.leaderCount, beat.isDraining) = (Int($0.pointee.leader_count), $0.pointee.is_draining != 0)
                let field = $0.pointee
                (beat.isStalled, beat.outdatedRun) = (field.is_stalled != 0, field.outdated_run)
                beat.hasStalledGroup = field.has_stalled_group != 0
                beat.groupCount = Int(field.group_count)
                beat.unreachable = numbers(field.unreachable, field.n_unreachable).map { NodeID($0) }
                beat.generation = HostGeneration(
                    id: field.generation, superseded: numbers(field.superseded, field.n_superseded))
                if field.disk != 0 {
                    beat.disk = DiskState(
                        id: field.disk, run: field.run, openedAt: field.opened_at, position: field.position)
                }
                return .beat(beat)
            }
        case RAFT__HOST__V1__KIND__CLOSE:
            return try ProtobufCodec.decode(body, budget: 8192, unpack: raft__host__v1__close__unpack) {
                let kind = LinkEnd.Kind(rawValue: UInt8(clamping: $0.pointee.kind)) ?? .ordinary
                return .close(link: id, LinkEnd(ProtobufCodec.string($0.pointee.reason), kind))
            }
        case RAFT__HOST__V1__KIND__ASK:
            return try ProtobufCodec.decode(body, unpack: raft__host__v1__question__unpack) {
                question throws(RPCStatus) in
                .ask(id: id, group: ProtobufCodec.string(question.pointee.group), try request(question.pointee))
            }
        case RAFT__HOST__V1__KIND__ANSWER:
            return try ProtobufCodec.decode(body, unpack: raft__host__v1__answer__unpack) { answer throws(RPCStatus) in
                .answer(id: id, try result(answer.pointee))
            }
        default: throw unknown("message")
        }
    }

    private static func request(_ question: Raft__Host__V1__Question) throws(RPCStatus) -> GroupRequest {
        let generations = numbers(question.generations, question.n_generations)
        switch question.kind {
        case 1 where question.ballot != 0: return .claim(ballot: question.ballot, try configuration(question.founding))
        case 1: return generations.isEmpty ? .inquire : .supersede(generations)
        case 2: return .confirm
        case 3: if let founding = try configuration(question.founding) { return .found(founding) }
        case 4: return .campaign
        case 5:
            let move = Move(
                of: generations.first ?? 0, from: NodeID(question.source),
                beside: numbers(question.voters, question.n_voters).map { NodeID($0) })
            return .join(
                replacing: question.replaced == 0 ? nil : Incarnation(rawValue: question.replaced),
                for: question.source == 0 ? nil : move)
        case 6: return .move(from: NodeID(question.source), to: NodeID(question.target))
        case 7: return .end
        case 8: return .bury(generations)
        case 9: return .catchUp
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
            report.met = numbers(memory.met, memory.n_met).map { Incarnation(rawValue: $0) }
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
