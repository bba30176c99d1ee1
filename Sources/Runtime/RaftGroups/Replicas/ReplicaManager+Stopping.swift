internal import Raft
internal import RaftStorage

// Stops the nodes of replicas, and keeps their data.

extension ReplicaManager {
    func stopAll(_ done: @escaping @Sendable () -> Void) {
        let stops = Countdown(on: loop, done)
        for node in replicas.values.sortedByName().compactMap(\.node) {
            let stopped = stops.add()
            node.stop { _ in stopped() }
        }
        stops.begin()
    }

    func fenceAll() {
        let reason = RaftError.outdated(host: id)
        for replica in replicas.values.sortedByName() {
            memory[isOutdated: replica.incarnation] = true
            stop(replica, LinkEnd(reason.message)) {}
            keepStopped(replica, reason)
        }
    }

    func abandonAll() {
        for replica in replicas.values {
            replica.node?.abandon()
            replica.transport.stop()
            replica.loop?.abandon()
        }
    }

    /// Closes a replica's links, so that a leader does not look for a successor, and stops its node.
    func stop(_ replica: Replica<Machine>?, _ end: LinkEnd, then next: @escaping () -> Void) {
        let done = posting(next)
        replica?.transport.close(end)
        guard let node = replica?.node else { return done() }
        node.stop { _ in done() }
    }

    func keepStopped(_ replica: Replica<Machine>, _ reason: RaftError) {
        published.failures.withLock { $0[replica.name] = reason }
        withdraw(replica.name)
        replica.transport.stop()
    }

    /// Hides a replica from other threads.
    @discardableResult
    func withdraw(_ name: String) -> PublishedReplica<Machine>? {
        hooks.owner?.forget(name)
        emit(.withdrawn(name))
        return published.groups.withLock { $0.removeValue(forKey: name) }
    }
}

extension RaftError {
    static func outdated(host id: NodeID) -> RaftError {
        RaftError(
            .corrupt,
            "host \(id) has started from an old copy of its directory, and has forgotten votes and entries; run `raft group replace-host \(id) \(id)`"
        )
    }
}
