internal import Raft
internal import RaftStorage

extension ReplicaFactory {
    /// Leaves out the replicas whose state is about to be replaced.
    func storedReplicas(_ check: (Incarnation) -> ReplayCheck) -> [StoredReplica<Machine>] {
        var names = Set<String>()
        return log.contents.replicas.compactMap { replica, header in
            let name = header.name
            guard names.insert(name).inserted, !memory[isOutdated: replica], !memory[isOutvoted: replica] else {
                return nil
            }
            return StoredReplica(group: name, settings: configuration(of: name), check: check(replica)) { [log] in
                let store = ReplicaStore(log, replica)
                return try TrialReplay(log: store, recovered: store.open(), store: log.snapshots(of: replica))
            } machine: { [self] in
                try makeMachine(name)
            }
        }
    }
}
