package import CRaftProtos
internal import Raft

/// `raft.admin.v1.Safeguards`: what should be the same on all members. Each text is for people, and equal on those that agree.
package struct Safeguards: Hashable, MappedMessage {
    /// The value of ``backups`` for a member that is not set to make any.
    package static let noBackups = "none"

    /// Nil on an empty node.
    package var generation: UInt64?
    package var authorities = "", revocations = "", identities = "", audit = ""
    /// With the revocations that none of its lists names any more.
    package var allRevocations: String?
    /// Nil on a witness.
    package var backups: String?

    package init() {}

    package static let format = MessageFormat(raft__admin__v1__safeguards__init, Self())
    package mutating func map(_ message: inout Raft__Admin__V1__Safeguards, _ field: FieldMapper) {
        let id: UInt64 = field.value(generation ?? 0, &message.generation)
        generation = field.value(generation != nil, &message.has_generation) ? id : nil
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
    package var uncertainSerials: [String] = []

    package init(lists: [UInt8]) { self.lists = lists }

    package static let format = MessageFormat(
        raft__admin__v1__add_revocations_request__init, Self(lists: []), budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Admin__V1__AddRevocationsRequest, _ field: FieldMapper) {
        field(&lists, &message.lists)
        let serials = field.value(uncertainSerials.joined(separator: " "), &message.uncertain_serials)
        uncertainSerials = serials.split(separator: " ").map(String.init)
    }
}

/// `raft.admin.v1.ReadRevocationsRequest`.
package struct ReadRevocationsRequest: Hashable, MappedMessage {
    package var offset: UInt64

    package init(offset: UInt64) { self.offset = offset }

    package static let format = MessageFormat(raft__admin__v1__read_revocations_request__init, Self(offset: 0))
    package mutating func map(_ message: inout Raft__Admin__V1__ReadRevocationsRequest, _ field: FieldMapper) {
        field(&offset, &message.offset)
    }
}

/// `raft.admin.v1.ReadRevocationsResponse`.
package struct ReadRevocationsResponse: Hashable, MappedMessage {
    package var bytes: [UInt8]
    package var isLast: Bool

    package init(bytes: [UInt8], isLast: Bool) {
        self.bytes = bytes
        self.isLast = isLast
    }

    package static let format = MessageFormat(
        raft__admin__v1__read_revocations_response__init, Self(bytes: [], isLast: false),
        budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Admin__V1__ReadRevocationsResponse, _ field: FieldMapper) {
        field(&bytes, &message.bytes)
        field(&isLast, &message.is_last)
    }
}
