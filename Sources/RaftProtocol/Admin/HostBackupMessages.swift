internal import CProtobufC
package import CRaftProtos
package import Raft

/// `raft.host.v1.BackupRequest`.
package struct HostBackupRequest: Hashable, MappedMessage {
    package enum Kind: UInt32, Sendable {
        case turn = 1
        case list, build, read, pause, cut, open, look
    }

    /// Nil for one of a later release.
    package var kind: Kind?
    package var generation: UInt64 = 0
    package var group: String
    package var body: [UInt8]

    package init(_ kind: Kind?, group: String = "", body: [UInt8] = []) {
        (self.kind, self.group, self.body) = (kind, group, body)
    }

    package static let format = MessageFormat(raft__host__v1__backup_request__init, Self(nil))
    package mutating func map(_ message: inout Raft__Host__V1__BackupRequest, _ field: FieldMapper) {
        kind = Kind(rawValue: field.value(kind?.rawValue ?? 0, &message.kind))
        field(&generation, &message.generation)
        field(&group, &message.group)
        field(&body, &message.body)
    }
}

/// `raft.host.v1.KnownGroups`.
package struct KnownGroups: Hashable, MappedMessage {
    package var names: [String]
    package var hosts: [NodeID]

    package init(names: [String], hosts: [NodeID]) { (self.names, self.hosts) = (names, hosts) }

    package static let format = MessageFormat(
        raft__host__v1__known_groups__init, Self(names: [], hosts: []), budget: ClientMethods.unpackBudget)
    package mutating func map(_ message: inout Raft__Host__V1__KnownGroups, _ field: FieldMapper) {
        field.list(&names, &message.names, &message.n_names)
        field.list(&hosts, &message.hosts, &message.n_hosts)
    }
}
