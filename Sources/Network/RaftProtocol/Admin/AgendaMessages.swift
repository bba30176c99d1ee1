package import CRaftProtos
internal import Raft
internal import RaftTransport

// The messages about the time, timers and effects of an application in Protos/admin.proto.

package struct ApplicationStatus: Hashable, MappedMessage {
    package var timerCount: UInt64 = 0, heldTimerCount: UInt64 = 0
    package var effectCount: UInt64 = 0, failingEffectCount: UInt64 = 0
    package var offsetMilliseconds: UInt64 = 0
    package var problems: [String] = []
    package init() {}

    package static let format = MessageFormat(raft__admin__v1__application_status__init, Self())
    package mutating func map(_ message: inout Raft__Admin__V1__ApplicationStatus, _ field: FieldMapper) {
        field(&timerCount, &message.timer_count)
        field(&heldTimerCount, &message.held_timer_count)
        field(&effectCount, &message.effect_count)
        field(&failingEffectCount, &message.failing_effect_count)
        field(&offsetMilliseconds, &message.time_offset)
        field.list(&problems, &message.problems, &message.n_problems)
    }
}

package struct ListAgendaRequest: Hashable, MappedMessage {
    /// So many items fit into one answer.
    package static let maximumLimit = 2000
    package var isForEffects: Bool
    package var isForWaitingWork: Bool
    package var limit: Int

    package init(isForEffects: Bool, isForWaitingWork: Bool = false, limit: Int) {
        self.isForEffects = isForEffects
        self.isForWaitingWork = isForWaitingWork
        self.limit = min(max(limit, 0), Self.maximumLimit)
    }

    package static let format = MessageFormat(
        raft__admin__v1__list_agenda_request__init, Self(isForEffects: false, limit: 0))
    package mutating func map(_ message: inout Raft__Admin__V1__ListAgendaRequest, _ field: FieldMapper) {
        field(&isForEffects, &message.effects)
        field(&isForWaitingWork, &message.waiting_work)
        limit = min(field.clamped(limit, &message.limit), Self.maximumLimit)
    }
}

package struct ListAgendaResponse: Hashable, MappedMessage {
    package struct Item: Hashable, Sendable {
        package var id, value: String
        package var due: Int64
        package var failureCount: UInt64
        package var problem: String?
        package var kind: String

        package init(
            id: String, value: String, due: Int64 = 0, failureCount: UInt64 = 0, problem: String?, kind: String = ""
        ) {
            self.id = id
            self.value = value
            self.due = due
            self.failureCount = failureCount
            self.problem = problem
            self.kind = kind
        }
    }
    package var items: [Item]
    package var count: UInt64

    package init(items: [Item], count: UInt64) { (self.items, self.count) = (items, count) }

    package static let format = MessageFormat(
        raft__admin__v1__list_agenda_response__init, Self(items: [], count: 0), budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Admin__V1__ListAgendaResponse, _ field: FieldMapper) {
        field.messages(&items, &message.items, &message.n_items)
        field(&count, &message.count)
    }
}

package struct RepairAgendaRequest: Hashable, MappedMessage {
    package enum Action: UInt32, Sendable {
        case dropEffect = 1
        case dropTimer, resumeTimer, resumeAllTimers, resetTime, resetTimeOnly, retryReplies, dropReplies
        case retryMessages, dropMessages
    }
    package var action: Action
    package var id: String

    package init(_ action: Action, id: String = "") { (self.action, self.id) = (action, id) }

    package static let format = MessageFormat(raft__admin__v1__repair_agenda_request__init, Self(.dropEffect))
    package mutating func map(_ message: inout Raft__Admin__V1__RepairAgendaRequest, _ field: FieldMapper) {
        field(&id, &message.id)
        guard let known = Action(rawValue: field.value(action.rawValue, &message.action)) else {
            field.refusal = RPCStatus(.invalidArgument, "repair \(message.action) needs a later release")
            return
        }
        action = known
    }
}

extension ListAgendaResponse.Item: MappedMessage {
    package static let format = MessageFormat(raft__admin__v1__agenda_item__init, Self(id: "", value: "", problem: nil))
    package mutating func map(_ message: inout Raft__Admin__V1__AgendaItem, _ field: FieldMapper) {
        field(&id, &message.id)
        field(&value, &message.value)
        field(&due, &message.due)
        field(&failureCount, &message.failure_count)
        field(&problem, &message.problem)
        field(&kind, &message.kind)
    }
}
