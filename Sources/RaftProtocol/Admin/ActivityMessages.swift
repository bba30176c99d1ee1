internal import CProtobufC
internal import CRaftProtos
package import Raft
package import RaftTransport

extension MemberStatus.Activity {
    init(_ message: Raft__Admin__V1__Activity) {
        func latencies(_ classes: UnsafeMutablePointer<UInt64>?, _ count: Int) -> LatencyCounts {
            LatencyCounts(classes: UnsafeBufferPointer(start: classes, count: count))
        }
        self.init(uptime: .milliseconds(message.uptime))
        writeCount = message.write_count
        readCount = message.read_count
        failureCount = message.failure_count
        writes = latencies(message.write_latencies, message.n_write_latencies)
        reads = latencies(message.read_latencies, message.n_read_latencies)
        syncs = latencies(message.sync_latencies, message.n_sync_latencies)
        connectionCount = message.connection_count
        logBytes = message.log_bytes
        diskBytes = message.disk_bytes
        freeDiskBytes = message.free_disk_bytes
        (scrubCount, damageCount) = (message.scrub_count, message.damage_count)
        space.stateBytes = message.state_bytes
        space.historyBytes = message.history_bytes
        space.quotaBytes = message.quota_bytes
        space.quotaMember = message.quota_member
        space.ownQuotaBytes = message.own_quota_bytes
        space.neededQuotaBytes = message.needed_quota_bytes
        space.leftoverBytes = message.leftover_bytes
        encodedPermissions = ProtobufCodec.bytes(message.permissions)
    }

    func message(_ arena: borrowing MessageArena) -> Raft__Admin__V1__Activity {
        var message = Raft__Admin__V1__Activity()
        raft__admin__v1__activity__init(&message)
        message.uptime = uptime.milliseconds
        message.write_count = writeCount
        message.read_count = readCount
        message.failure_count = failureCount
        message.n_write_latencies = writes.classes.count
        message.write_latencies = arena.numbers(writes.classes)
        message.n_read_latencies = reads.classes.count
        message.read_latencies = arena.numbers(reads.classes)
        message.n_sync_latencies = syncs.classes.count
        message.sync_latencies = arena.numbers(syncs.classes)
        message.connection_count = connectionCount
        (message.scrub_count, message.damage_count) = (scrubCount, damageCount)
        message.log_bytes = logBytes
        message.disk_bytes = diskBytes
        message.free_disk_bytes = freeDiskBytes
        message.state_bytes = space.stateBytes
        message.history_bytes = space.historyBytes
        message.quota_bytes = space.quotaBytes
        message.quota_member = space.quotaMember
        message.own_quota_bytes = space.ownQuotaBytes
        message.needed_quota_bytes = space.neededQuotaBytes
        message.leftover_bytes = space.leftoverBytes
        message.permissions = arena.bytes(encodedPermissions)
        return message
    }
}

extension MemberStatus.Backups {
    init(_ message: Raft__Admin__V1__Backups) {
        self.init(
            interval: .milliseconds(message.interval), count: message.count,
            newest: message.newest_index == 0
                ? nil : Newest(index: LogIndex(message.newest_index), age: .milliseconds(message.newest_age)),
            isWriting: message.is_writing != 0, problem: ProtobufCodec.text(message.problem))
    }

    func message(_ arena: borrowing MessageArena) -> Raft__Admin__V1__Backups {
        var message = Raft__Admin__V1__Backups()
        raft__admin__v1__backups__init(&message)
        message.interval = interval.milliseconds
        message.count = count
        message.newest_index = newest?.index.rawValue ?? 0
        message.newest_age = newest?.age.milliseconds ?? 0
        message.is_writing = isWriting ? 1 : 0
        message.problem = arena.string(problem ?? "")
        return message
    }
}

/// `raft.admin.v1.RequestBackupTurnRequest`: what a member reports to the leader about its backups.
package struct RequestBackupTurnRequest: Hashable, Sendable {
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

    package func encoded() -> [UInt8] {
        var message = Raft__Admin__V1__RequestBackupTurnRequest()
        raft__admin__v1__request_backup_turn_request__init(&message)
        message.interval = interval.milliseconds
        message.has_backup = newestAge == nil ? 0 : 1
        message.newest_age = newestAge?.milliseconds ?? 0
        message.is_writing = isWriting ? 1 : 0
        message.is_ready = isReady ? 1 : 0
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: 4096, unpack: raft__admin__v1__request_backup_turn_request__unpack
        ) {
            RequestBackupTurnRequest(
                interval: .milliseconds($0.pointee.interval),
                newestAge: $0.pointee.has_backup == 0 ? nil : .milliseconds($0.pointee.newest_age),
                isWriting: $0.pointee.is_writing != 0, isReady: $0.pointee.is_ready != 0)
        }
    }
}

/// `raft.admin.v1.RequestBackupTurnResponse`.
package struct RequestBackupTurnResponse: Hashable, Sendable {
    /// The entry that the backup must include; nil if the member must not begin one now.
    package var through: LogIndex?
    package init(through: LogIndex?) { self.through = through }

    package func encoded() -> [UInt8] {
        var message = Raft__Admin__V1__RequestBackupTurnResponse()
        raft__admin__v1__request_backup_turn_response__init(&message)
        message.through = through?.rawValue ?? 0
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(
            bytes, budget: 4096, unpack: raft__admin__v1__request_backup_turn_response__unpack
        ) { RequestBackupTurnResponse(through: $0.pointee.through == 0 ? nil : LogIndex($0.pointee.through)) }
    }
}
