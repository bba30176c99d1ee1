internal import CProtobufC
package import CRaftProtos
package import Raft

/// `raft.host.v1.BackupStep`.
package struct BackupStep: Hashable, MappedMessage {
    package var generation: UInt64 = 0
    package var group: String
    package var turn: RequestBackupTurnRequest?
    package var read: ReadSnapshotRequest?
    package var marks: [UInt8]

    package init(
        group: String = "", turn: RequestBackupTurnRequest? = nil, read: ReadSnapshotRequest? = nil, marks: [UInt8] = []
    ) {
        self.group = group
        self.turn = turn
        self.read = read
        self.marks = marks
    }

    /// The marks grow with the number of groups.
    package static let format = MessageFormat(raft__host__v1__backup_step__init, Self(), budget: 1 << 20)
    package mutating func map(_ message: inout Raft__Host__V1__BackupStep, _ field: FieldMapper) {
        field(&generation, &message.generation)
        field(&group, &message.group)
        field.message(&turn, &message.turn)
        field.message(&read, &message.read)
        field(&marks, &message.marks)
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
