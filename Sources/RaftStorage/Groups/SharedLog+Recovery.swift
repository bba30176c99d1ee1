package import Raft

// Continues a group that has lost its majority from one replica, as `OfflineRecovery` does for a single node. The new replica
// begins before the old one ends, and its log begins further on, so after a crash in between it is known which one counts.

extension SharedLog {
    /// Writes all that a stopped replica holds as the first snapshot of a new one. It blocks, and changes nothing else.
    ///
    /// - Parameter makePlan: decides by what the replica holds, and gets the generation id of its snapshots.
    package func prepareRecovery<Machine: StateMachine>(
        of replica: Incarnation, settings: Configuration, machine: () throws -> sending Machine,
        makePlan: (Survivor, UInt64?) throws -> RecoveryPlan
    ) throws -> RecoveryPlan {
        let (store, old) = (ReplicaStore(self, replica), snapshots(of: replica))
        let (recovered, manifests) = (try store.open(), try old.open().manifests)
        let peers = index.withLock { $0.replicas[replica]?.header?.peers ?? [:] }
        let plan = try makePlan(
            Survivor(
                cluster: settings.cluster, node: settings.id, recovered: recovered, snapshots: manifests,
                met: { peers[$0] }, isReadable: { (try? old.reader(of: $0.id).verify()) != nil }),
            manifests.first?.bootstrap)
        let target = RecoveryStore(
            manifests, read: old.reader, into: snapshots(of: plan.incarnation), rewrite: plan.manifest,
            progress: { _ in })
        _ = try OfflineReplay.writeSnapshot(
            of: try machine(), log: store, recovered: recovered, manifests: manifests, to: target,
            as: SnapshotID(builder: plan.incarnation, number: 1), settings: settings)
        return plan
    }

    /// Begins the replica of a prepared recovery. `completion` is called as for any beginning.
    package func begin(_ plan: RecoveryPlan, of name: String, completion: @escaping Completion) {
        var header = ReplicaHeader(name: name, founding: nil)
        (header.hardState, header.purged, header.last) = (plan.hardState, plan.id, plan.id)
        add(
            [SharedRecord(replica: plan.incarnation, content: .header(header))], waitsForRoom: true,
            completion: completion)
    }
}

extension ReplicaHeader {
    /// Whether this replica has replaced the other one in a recovery.
    func supersedes(_ other: ReplicaHeader) -> Bool { name == other.name && purged.index > other.purged.index }
}
