internal import Logging
internal import Raft
internal import RaftStorage

// Replaces a replica by a tombstone. After a crash before that is durable, the replica starts again, and learns its end once more.

extension ReplicaManager {
    /// Stops the replica if there is one, sets its data aside if that may be needed, and writes the tombstone.
    func end(_ name: String, _ manner: ReplicaEnd, _ done: Changed?) {
        beginChange(of: name)
        let replica = replicas[name]
        stop(replica, manner.linkEnd(of: name, on: id)) { [self] in
            let own = report(name)
            let reason = manner.reasonToSetAside(
                own, on: id, isOutdated: memory[isOutdated: own.incarnation], isPlanned: context.isPlanned(name))
            guard let replica, let reason else { return writeTombstone(name, replica?.incarnation, manner, done) }
            let copied = callback { [self] (failure: RaftError?) in
                guard let failure else { return writeTombstone(name, replica.incarnation, manner, done) }
                keepStopped(replica, failure)
                finishChange(of: name, failure: failure, done)
            }
            setAside(replica.incarnation, "group \(name) through entry \(own.last): \(reason)", copied)
        }
    }

    private nonisolated func setAside(_ replica: Incarnation, _ reason: String, _ done: @escaping Changed) {
        context.loops.builds().post(
            Block { [self] in
                do {
                    let path = try log.setAside(replica, cluster: template.cluster, reason: reason)
                    logger.warning("set aside in \(path): \(reason)")
                    loop.post(Block { done(nil) })
                } catch {
                    let failure = RaftError(
                        .storage, "the replica on host \(id) has ended, but cannot be set aside: \(error)")
                    loop.post(Block { done(failure) })
                }
            })
    }

    private func writeTombstone(_ name: String, _ replica: Incarnation?, _ manner: ReplicaEnd, _ done: Changed?) {
        if !manner.keepsMove { memory[move: name] = nil }
        memory[ended: name] = manner.lineage ?? report(name).lineage
        let written = callback { [self] (failure: RaftError?) in
            if failure == nil { forget(name, manner.tombstone) }
            finishChange(of: name, failure: failure, done)
        }
        log.end(replica, of: name, manner.tombstone) { written($0.failure) }
    }

    /// Drops all that the host holds for a replica whose tombstone is durable.
    func forget(_ name: String, _ tombstone: Tombstone) {
        tombstones[name] = tombstone
        memory[claim: name] = Claim()
        if tombstone == .deleted { deletedNames.send(.add(name)) }
        emit(.ended(name, wasSound: replicas[name]?.readiness.soundAt != nil))
        published.failures.withLock { $0[name] = nil }
        factory.forgetSkippedEntries(of: name)
        guard let replica = replicas.removeValue(forKey: name) else { return }
        memory[isOutdated: replica.incarnation] = false
        memory[generationOf: replica.incarnation] = nil
        memory[isOutvoted: replica.incarnation] = false
        let reads = withdraw(name)?.reads ?? context.loops.reads()
        reads.post(
            Block { [log, logger] in
                do { try log.removeSnapshots(of: replica.incarnation) } catch {
                    logger.warning("the snapshots of group \(name) stay until the next start: \(error)")
                }
            })
    }
}
