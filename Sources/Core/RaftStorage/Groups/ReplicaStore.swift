package import Raft

/// One replica's part of a ``SharedLog``.
package final class ReplicaStore: QueueingLogStore {
    private let log: SharedLog
    private let replica: Incarnation

    /// - Parameter replica: one whose beginning is durable. The node's disk loop must be that of the log.
    package init(_ log: SharedLog, _ replica: Incarnation) {
        self.log = log
        self.replica = replica
    }

    package func open() throws -> RecoveredLog {
        guard let header = log.header(of: replica),
            let byteCount = log.index.withLock({ $0.replicas[replica]?.byteCount })
        else {
            throw RaftError(.storage, "the host's log has no replica \(replica)")
        }
        var recovered = header.recovered(as: replica)
        recovered.byteCount = byteCount
        return recovered
    }

    private func records(_ operations: [LogOperation]) -> [SharedRecord] {
        var records: [SharedRecord] = []
        for operation in operations {
            guard case .append(let batch) = operation, batch.byteCount > SharedLog.maximumRecordBytes else {
                records.append(SharedRecord(replica: replica, content: .operation(operation)))
                continue
            }
            var rest: EntryBatch? = batch
            while let part = rest?.prefix(maximumBytes: SharedLog.maximumRecordBytes) {
                records.append(SharedRecord(replica: replica, content: .operation(.append(part))))
                rest = batch.suffix(from: part.lastIndex.next)
            }
        }
        return records
    }

    package func write(
        _ operations: [LogOperation], skippable: (any SkippableCompletion)? = nil,
        completion: @escaping @Sendable (Outcome) -> Void
    ) {
        log.add(records(operations), waitsForRoom: false, skippable: skippable, completion: completion)
    }

    package func write(_ operations: [LogOperation]) throws { _ = try log.write(records(operations)).get() }

    package var shortage: RaftError? { log.log.shortage }

    package func read(from first: LogIndex, through last: LogIndex, maximumBytes: Int) throws -> EntryBatch {
        try log.read(of: replica, from: first, through: last, maximumBytes: maximumBytes)
    }

    package func close() {}
}

/// A replica's memory of its peers, in a ``SharedLog``.
///
/// It does not wait for the disk, which would hold up all groups. Its records come before the replica's later ones, and its
/// owner holds the replica's messages back until they are durable.
package final class ReplicaPeers: PeerMemory {
    /// Called before a record is written. What it returns is called on the log owner's loop once the record is durable.
    package typealias Hold = @Sendable () -> @Sendable () -> Void

    private let log: SharedLog
    private let replica: Incarnation
    private let known: Locked<[NodeID: Incarnation]>
    private let hold: Hold

    package init(_ log: SharedLog, _ replica: Incarnation, hold: @escaping Hold) {
        self.log = log
        self.replica = replica
        self.hold = hold
        known = Locked(log.index.withLock { $0.replicas[replica]?.header?.peers ?? [:] })
    }

    package func incarnation(of node: NodeID) -> Incarnation? { known.withLock { $0[node] } }

    package func remember(_ incarnation: Incarnation, of node: NodeID) {
        known.withLock { $0[node] = incarnation }
        let release = hold()
        log.add([SharedRecord(replica: replica, content: .peer(node, incarnation))], waitsForRoom: true) {
            if case .success = $0 { release() }
        }
    }
}
