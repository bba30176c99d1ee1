internal import DequeModule
internal import Logging
internal import Raft
internal import RaftStorage

// Begins replicas, and starts their nodes.

extension ReplicaManager {
    /// The limit lets heartbeats and calls have their turns while thousands of replicas start.
    private static var maximumStartingCount: Int { 128 }

    func load() {
        let contents = log.contents
        tombstones = contents.tombstones
        deletedNames.send(.start(tombstones: tombstones.filter { $0.value == .deleted }.keys.sorted()))
        for (incarnation, header) in contents.replicas {
            guard replicas[header.name] == nil else {
                // A crash has interrupted the end of a recovery.
                log.end(incarnation, of: header.name, .left) { _ in }
                continue
            }
            let replica = Replica<Machine>(header.name, incarnation, founding: header.founding, connections)
            replicas[header.name] = replica
            unstarted.append(replica)
        }
        for name in settings.skippedEntries.keys.sorted() where replicas[name] == nil {
            logger.warning("skippedEntries names group \(name), of which this host has no replica")
        }
    }

    func startAll(_ done: @escaping @Sendable () -> Void) {
        let starts = Countdown(on: loop, done)
        for _ in 0..<min(unstarted.count, Self.maximumStartingCount) { startNext(starts) }
        starts.begin()
    }

    /// Each start that ends or is overdue begins the next one, so none waits for replicas that are large or hang.
    private func startNext(_ starts: Countdown) {
        while unstarted.first?.transport.isStopped == true { unstarted.removeFirst() }
        guard !phase.isStopping, let replica = unstarted.popFirst() else { return }
        let started = starts.add()
        var turn: Countdown? = starts
        let passTurn = action { [self] in
            if let starts = turn.take() { startNext(starts) }
        }
        if !unstarted.isEmpty { loop.after(context.patience, Block(passTurn)) }
        start(replica) {
            passTurn()
            started()
        }
    }

    /// Writes a new replica to the log, and then starts it.
    func begin(_ replica: Replica<Machine>, _ done: @escaping Changed) {
        let name = replica.name
        beginChange(of: name)
        let written = callback { [self] (failure: RaftError?) in
            if let failure { return finishChange(of: name, failure: failure, done) }
            memory[ended: name] = []
            memory[claim: name] = Claim()
            install(replica, done)
        }
        log.begin(replica.incarnation, of: name, founding: replica.founding) { written($0.failure) }
    }

    /// Makes a replica that is in the log the current one of its name, starts it, and finishes the change.
    func install(_ replica: Replica<Machine>, _ done: @escaping Changed) {
        let name = replica.name
        replicas[name] = replica
        tombstones[name] = nil
        guard !phase.isStopping else { return finishChange(of: name, done) }
        start(replica) { [self] in finishChange(of: name, done) }
    }

    /// Starts a stopped replica again, as a trap would with the whole process. It waits, because the trap may not have been
    /// recorded, and would then recur at once.
    func restartSoon(_ name: String) {
        guard let old = replicas[name] else { return }
        let restart = action { [self] in
            guard replicas[name] === old, !phase.isStopping else { return }
            guard !isChanging(name) else { return restartSoon(name) }
            beginChange(of: name)
            stop(old, LinkEnd("host \(id) starts its replica of group \(name) again")) { [self] in
                install(Replica(name, old.incarnation, founding: old.founding, connections)) { _ in }
            }
        }
        loop.after(.seconds(1), Block(restart))
    }

    /// - Parameter next: runs in a later pass of the loop, also if the replica cannot start.
    private func start(_ replica: Replica<Machine>, then next: @escaping () -> Void) {
        let done = posting(next)
        replica.move = memory[move: replica.name]
        guard !memory[isOutdated: replica.incarnation] else {
            let damage = log.damage(of: replica.incarnation)
            if let damage { logger.error("group \(replica.name) cannot start: \(damage)") }
            keepStopped(replica, damage ?? .outdated(host: id))
            return done()
        }
        let share = factory.makeShare()
        replica.share = share
        emit(.starting(replica))
        do {
            let group = try factory.makeNode(for: replica, share, hooks)
            published.groups.withLock { $0[replica.name] = group }
            group.node.start { _ in done() }
        } catch {
            keepStopped(replica, RaftError(error, or: .stateMachine))
            logger.error("group \(replica.name) cannot start: \(error)")
            done()
        }
    }
}
