internal import CProtobufC
internal import CRaftProtos
internal import Raft

extension ReleasedWire {
    /// A ticket was eight bytes.
    static let moveTicket = Translation(
        toReleased: { bytes in (try? MoveTicket(decoding: bytes)).map { Wire.bytes($0.number) } ?? bytes },
        fromReleased: { bytes in
            var reader = ByteReader(bytes[...], of: "a ticket")
            return (try? reader.take(UInt64.self)).map { MoveTicket(number: $0).encoded } ?? bytes
        })

    /// The answer was the bare outline.
    static let releaseResponse = Translation(
        toReleased: { (try? ReleaseResponse(decoding: $0).outline) ?? $0 },
        fromReleased: { ReleaseResponse(outline: $0).encoded })

    /// Three kinds of messages in a batch differ.
    static let batch = Translation(
        toReleased: { translate(batch: $0, \.toReleased) }, fromReleased: { translate(batch: $0, \.fromReleased) })

    private static func translate(batch bytes: [UInt8], _ direction: (Translation) -> Change) -> [UInt8] {
        rewrite(bytes, raft__host__v1__batch__unpack) { batch, arena in
            for case let message? in UnsafeBufferPointer(start: batch.messages, count: batch.n_messages) {
                let translation: Translation
                switch message.pointee.kind {
                case RAFT__HOST__V1__KIND__BEAT: translation = beat
                case RAFT__HOST__V1__KIND__ASK: translation = question
                case RAFT__HOST__V1__KIND__ANSWER: translation = answer
                default: continue
                }
                message.pointee.body = arena.bytes(direction(translation)(ProtobufCodec.bytes(message.pointee.body)))
            }
            return ProtobufCodec.encode(batch)
        }
    }

    /// The attempt was among the superseded generations, as it is on disk.
    private static let beat = Translation(
        toReleased: { bytes in
            rewrite(bytes, raft__host__v1__beat__unpack) { beat, arena in
                let superseded = Array(UnsafeBufferPointer(start: beat.superseded, count: beat.n_superseded))
                let records = ClusterGeneration(id: 0, attempt: beat.attempt, superseded: superseded).records
                beat.superseded = arena.list(records)
                beat.n_superseded = records.count
                beat.attempt = 0
                beat.cluster_version = 0
                beat.memory_level = 0
                beat.has_service_version = 0
                beat.service_version = 0
                beat.n_reached = 0
                beat.n_round_trip_microseconds = 0
                return ProtobufCodec.encode(beat)
            }
        },
        fromReleased: { bytes in
            rewrite(bytes, raft__host__v1__beat__unpack) { beat, arena in
                let records = Array(UnsafeBufferPointer(start: beat.superseded, count: beat.n_superseded))
                let generation = ClusterGeneration(id: 0, records: records)
                beat.superseded = arena.list(generation.superseded)
                beat.n_superseded = generation.superseded.count
                beat.attempt = generation.attempt
                return ProtobufCodec.encode(beat)
            }
        })

    /// The names of deleted groups were one text.
    private static let answer = Translation(
        toReleased: { bytes in
            rewrite(bytes, raft__host__v1__answer__unpack) { answer, arena in
                let names = UnsafeBufferPointer(start: answer.deleted, count: answer.n_deleted)
                answer.deleted_names = arena.string(names.map { ProtobufCodec.string($0) }.joined(separator: " "))
                answer.n_deleted = 0
                return ProtobufCodec.encode(answer)
            }
        },
        fromReleased: { bytes in
            rewrite(bytes, raft__host__v1__answer__unpack) { answer, arena in
                let names = ProtobufCodec.string(answer.deleted_names).split(separator: " ").map(String.init)
                answer.deleted = arena.strings(names)
                answer.n_deleted = names.count
                answer.deleted_names = arena.string("")
                return ProtobufCodec.encode(answer)
            }
        })

    /// There were only the first nine requests, because 0.3.0 ends the connection at an unknown one. The others were an
    /// inquiry or a move with further fields, which a host that is too old for them ignores.
    private static let question = Translation(
        toReleased: { bytes in
            rewrite(bytes, raft__host__v1__question__unpack) { question, arena in
                makeReleased(&question, in: arena)
                return ProtobufCodec.encode(question)
            }
        },
        fromReleased: { bytes in
            rewrite(bytes, raft__host__v1__question__unpack) { question, _ in
                makeCurrent(&question)
                return ProtobufCodec.encode(question)
            }
        })

    private static func makeReleased(_ question: inout Raft__Host__V1__Question, in arena: borrowing MessageArena) {
        var kind = question.request
        switch question.request {
        case RAFT__HOST__V1__QUESTION__REQUEST__CLAIM, RAFT__HOST__V1__QUESTION__REQUEST__SUPERSEDE,
            RAFT__HOST__V1__QUESTION__REQUEST__KEEP_VOTERS:
            kind = RAFT__HOST__V1__QUESTION__REQUEST__INQUIRE
        case RAFT__HOST__V1__QUESTION__REQUEST__LIST_DELETED:
            kind = RAFT__HOST__V1__QUESTION__REQUEST__INQUIRE
            question.deleted_from = question.skipped_count &+ 1
        case RAFT__HOST__V1__QUESTION__REQUEST__RETIRE:
            kind = RAFT__HOST__V1__QUESTION__REQUEST__INQUIRE
            question.retires = 1
        case RAFT__HOST__V1__QUESTION__REQUEST__PLACE:
            kind = RAFT__HOST__V1__QUESTION__REQUEST__MOVE
        case RAFT__HOST__V1__QUESTION__REQUEST__JOIN where question.source != 0:
            question.generations = arena.list([question.moving_generation])
            question.n_generations = 1
            question.voters = question.other_voters
            question.n_voters = question.n_other_voters
        default: break
        }
        question.kind = kind.rawValue
        question.request = RAFT__HOST__V1__QUESTION__REQUEST__UNKNOWN
        question.skipped_count = 0
        question.moving_generation = 0
        question.n_other_voters = 0
    }

    private static func makeCurrent(_ question: inout Raft__Host__V1__Question) {
        question.request = Raft__Host__V1__Question__Request(rawValue: question.kind)
        switch question.request {
        case RAFT__HOST__V1__QUESTION__REQUEST__INQUIRE:
            if question.retires != 0 {
                question.request = RAFT__HOST__V1__QUESTION__REQUEST__RETIRE
            } else if question.deleted_from != 0 {
                question.request = RAFT__HOST__V1__QUESTION__REQUEST__LIST_DELETED
                question.skipped_count = question.deleted_from - 1
            } else if question.n_kept > 0 {
                question.request = RAFT__HOST__V1__QUESTION__REQUEST__KEEP_VOTERS
            } else if question.ballot != 0 {
                question.request = RAFT__HOST__V1__QUESTION__REQUEST__CLAIM
            } else if question.n_generations > 0 {
                question.request = RAFT__HOST__V1__QUESTION__REQUEST__SUPERSEDE
            }
        case RAFT__HOST__V1__QUESTION__REQUEST__MOVE where question.n_voters > 0:
            question.request = RAFT__HOST__V1__QUESTION__REQUEST__PLACE
        case RAFT__HOST__V1__QUESTION__REQUEST__JOIN:
            question.moving_generation = question.n_generations > 0 ? question.generations[0] : 0
            question.other_voters = question.voters
            question.n_other_voters = question.n_voters
        default: break
        }
    }
}
