internal import CProtobufC
internal import CRaftProtos
internal import Raft
package import RaftTransport

// The messages about the time, timers and effects of an application in Protos/admin.proto.

package struct ApplicationStatus: Hashable, Sendable {
    package var timerCount: UInt64 = 0, heldTimerCount: UInt64 = 0
    package var effectCount: UInt64 = 0, failingEffectCount: UInt64 = 0
    package var offsetMilliseconds: UInt64 = 0
    package var problems: [String] = []
    package init() {}

    /// As field 85 of a status.
    var statusField: [UInt8] {
        var (head, bytes) = ([UInt8](), [UInt8]())
        bytes.put(plain: 1, timerCount)
        bytes.put(plain: 2, heldTimerCount)
        bytes.put(plain: 3, effectCount)
        bytes.put(plain: 4, failingEffectCount)
        bytes.put(plain: 5, offsetMilliseconds)
        for problem in problems { bytes.put(plain: 6, Array(problem.utf8)) }
        Varint.write(85 << 3 | 2, to: &head)
        Varint.write(UInt64(bytes.count), to: &head)
        return head + bytes
    }

    init(_ field: Raft__Admin__V1__ApplicationStatus) {
        (timerCount, heldTimerCount) = (field.timer_count, field.held_timer_count)
        (effectCount, failingEffectCount) = (field.effect_count, field.failing_effect_count)
        offsetMilliseconds = field.time_offset
        problems = UnsafeBufferPointer(start: field.problems, count: field.n_problems).map { ProtobufCodec.string($0) }
    }
}

package struct ListAgendaRequest: Hashable, Sendable {
    /// So many items fit into one answer.
    package static let maximumLimit = 2000
    package var isForEffects: Bool
    package var limit: Int

    package init(isForEffects: Bool, limit: Int) {
        self.isForEffects = isForEffects
        self.limit = min(max(limit, 0), Self.maximumLimit)
    }

    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.put(plain: 1, isForEffects ? 1 : 0)
        bytes.put(plain: 2, UInt64(limit))
        return bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__admin__v1__list_agenda_request__unpack) {
            ListAgendaRequest(isForEffects: $0.pointee.effects != 0, limit: Int(clamping: $0.pointee.limit))
        }
    }
}

package struct ListAgendaResponse: Hashable, Sendable {
    package struct Item: Hashable, Sendable {
        package var id, value: String
        package var due: Int64
        package var failureCount: UInt64
        package var problem: String?

        package init(id: String, value: String, due: Int64 = 0, failureCount: UInt64 = 0, problem: String?) {
            (self.id, self.value, self.due, self.failureCount, self.problem) = (id, value, due, failureCount, problem)
        }
    }
    package var items: [Item]
    package var count: UInt64

    package init(items: [Item], count: UInt64) { (self.items, self.count) = (items, count) }

    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        for item in items {
            var field: [UInt8] = []
            field.put(plain: 1, Array(item.id.utf8))
            field.put(plain: 2, Array(item.value.utf8))
            field.put(plain: 3, UInt64(bitPattern: item.due))
            field.put(plain: 4, item.failureCount)
            field.put(plain: 5, Array((item.problem ?? "").utf8))
            bytes.put(plain: 1, field)
        }
        bytes.put(plain: 2, count)
        return bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: ClientMethods.unpackBudget, unpack: raft__admin__v1__list_agenda_response__unpack
        ) { message in
            let fields = UnsafeBufferPointer(start: message.pointee.items, count: message.pointee.n_items)
            let items = fields.compactMap { $0?.pointee }.map {
                Item(
                    id: ProtobufCodec.string($0.id), value: ProtobufCodec.string($0.value), due: $0.due,
                    failureCount: $0.failure_count, problem: ProtobufCodec.text($0.problem))
            }
            return ListAgendaResponse(items: items, count: message.pointee.count)
        }
    }
}

package struct RepairAgendaRequest: Hashable, Sendable {
    package enum Action: UInt32, Sendable {
        case dropEffect = 1
        case dropTimer, resumeTimer, resumeAllTimers, resetTime, resetTimeOnly
    }
    package var action: Action
    package var id: String

    package init(_ action: Action, id: String = "") { (self.action, self.id) = (action, id) }

    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.put(plain: 1, UInt64(action.rawValue))
        bytes.put(plain: 2, Array(id.utf8))
        return bytes
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 4096, unpack: raft__admin__v1__repair_agenda_request__unpack) {
            message throws(RPCStatus) in
            guard let action = Action(rawValue: message.pointee.action) else {
                throw RPCStatus(.invalidArgument, "repair \(message.pointee.action) needs a later release")
            }
            return RepairAgendaRequest(action, id: ProtobufCodec.string(message.pointee.id))
        }
    }
}
