package import CRaftProtos
internal import Raft

/// `raft.admin.v1.Safeguards`: what should be the same on all members. Each text is for people, and equal on those that agree.
package struct Safeguards: Hashable, MappedMessage {
    /// Nil on an empty node.
    package var generation: UInt64?
    package var attempt: UInt32 = 0
    package var authorities = "", revocations = "", identities = "", audit = ""
    /// With the revocations that none of its lists names any more; nil before 0.6.0.
    package var allRevocations: String?
    /// Nil on a witness.
    package var backups: String?

    package init() {}

    package static let format = MessageFormat(raft__admin__v1__safeguards__init, Self())
    package mutating func map(_ message: inout Raft__Admin__V1__Safeguards, _ field: FieldMapper) {
        let id: UInt64 = field.value(generation ?? 0, &message.generation)
        generation = field.value(generation != nil, &message.has_generation) ? id : nil
        field(&attempt, &message.attempt)
        field(&authorities, &message.authorities)
        field(&revocations, &message.revocations)
        field(&allRevocations, &message.all_revocations)
        field(&identities, &message.identities)
        field(&audit, &message.audit)
        field(&backups, &message.backups)
    }
}

/// `raft.admin.v1.AddRevocationsRequest`.
package struct AddRevocationsRequest: Hashable, MappedMessage {
    package var lists: [UInt8]

    package init(lists: [UInt8]) { self.lists = lists }

    package static let format = MessageFormat(
        raft__admin__v1__add_revocations_request__init, Self(lists: []), budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Admin__V1__AddRevocationsRequest, _ field: FieldMapper) {
        field(&lists, &message.lists)
    }
}
