package import CRaftProtos
package import Raft
internal import RaftTransport

extension MemberStatus.Activity: MappedMessage {
    package static let format = MessageFormat(raft__admin__v1__activity__init, Self(uptime: .zero))
    package mutating func map(_ message: inout Raft__Admin__V1__Activity, _ field: FieldMapper) {
        func latencies(_ counts: inout LatencyCounts, _ first: inout UnsafeMutablePointer<UInt64>?, _ count: inout Int)
        {
            var classes = counts.classes
            field.list(&classes, &first, &count)
            counts = LatencyCounts(classes: classes)
        }
        uptime = field.milliseconds(uptime, &message.uptime)
        field(&writeCount, &message.write_count)
        field(&readCount, &message.read_count)
        field(&failureCount, &message.failure_count)
        latencies(&writes, &message.write_latencies, &message.n_write_latencies)
        latencies(&reads, &message.read_latencies, &message.n_read_latencies)
        latencies(&syncs, &message.sync_latencies, &message.n_sync_latencies)
        field(&connectionCount, &message.connection_count)
        field(&logBytes, &message.log_bytes)
        field(&diskBytes, &message.disk_bytes)
        field(&freeDiskBytes, &message.free_disk_bytes)
        field(&scrubCount, &message.scrub_count)
        field(&damageCount, &message.damage_count)
        field(&space.stateBytes, &message.state_bytes)
        field(&space.historyBytes, &message.history_bytes)
        field(&space.quotaBytes, &message.quota_bytes)
        field(&space.quotaMember, &message.quota_member)
        field(&space.ownQuotaBytes, &message.own_quota_bytes)
        field(&space.neededQuotaBytes, &message.needed_quota_bytes)
        field(&space.leftoverBytes, &message.leftover_bytes)
        field(&encodedPermissions, &message.permissions)
    }
}

extension MemberStatus.Backups: MappedMessage {
    package static let format = MessageFormat(
        raft__admin__v1__backups__init, Self(interval: .zero, count: 0, newest: nil, isWriting: false, problem: nil))
    package mutating func map(_ message: inout Raft__Admin__V1__Backups, _ field: FieldMapper) {
        interval = field.milliseconds(interval, &message.interval)
        field(&count, &message.count)
        let age = field.milliseconds(newest?.age ?? .zero, &message.newest_age)
        newest = field.value(newest?.index, &message.newest_index).map { Newest(index: $0, age: age) }
        field(&isWriting, &message.is_writing)
        field(&problem, &message.problem)
    }
}

/// `raft.admin.v1.RequestBackupTurnRequest`: what a member reports to the leader about its backups.
package struct RequestBackupTurnRequest: Hashable, MappedMessage {
    /// The time between two backups of the cluster.
    package var interval: Duration
    /// The age of the newest complete backup that the member has; nil if it has none.
    package var newestAge: Duration?
    /// Whether the member is writing a backup.
    package var isWriting: Bool
    /// Whether the member could begin one now.
    package var isReady: Bool

    package init(interval: Duration, newestAge: Duration?, isWriting: Bool, isReady: Bool) {
        self.interval = interval
        self.newestAge = newestAge
        self.isWriting = isWriting
        self.isReady = isReady
    }

    package static let format = MessageFormat(
        raft__admin__v1__request_backup_turn_request__init,
        Self(interval: .zero, newestAge: nil, isWriting: false, isReady: false))
    package mutating func map(_ message: inout Raft__Admin__V1__RequestBackupTurnRequest, _ field: FieldMapper) {
        interval = field.milliseconds(interval, &message.interval)
        let age = field.milliseconds(newestAge ?? .zero, &message.newest_age)
        newestAge = field.value(newestAge != nil, &message.has_backup) ? age : nil
        field(&isWriting, &message.is_writing)
        field(&isReady, &message.is_ready)
    }
}

/// `raft.admin.v1.RequestBackupTurnResponse`.
package struct RequestBackupTurnResponse: Hashable, MappedMessage {
    /// The entry that the backup must include; nil if the member must not begin one now.
    package var through: LogIndex?
    package init(through: LogIndex?) { self.through = through }

    package static let format = MessageFormat(raft__admin__v1__request_backup_turn_response__init, Self(through: nil))
    package mutating func map(_ message: inout Raft__Admin__V1__RequestBackupTurnResponse, _ field: FieldMapper) {
        field(&through, &message.through)
    }
}
