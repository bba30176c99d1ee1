internal import Logging
internal import Raft
internal import RaftStorage

// Continues a group that has lost its majority from this host's replica, by the rules of `RecoveryPlan`.

extension ReplicaManager {
    /// Stops the replica, and starts its successor, or the replica itself if the recovery is refused or fails.
    func recover(_ old: Replica<Machine>, _ condition: RecoveryPlan.Condition, _ done: @escaping Changed) {
        let name = old.name
        let address = connections.beat.address
        let incarnation = Incarnation(rawValue: context.drawID())
        let newGeneration = context.drawID()
        let oldGeneration = report(name).generation
        beginChange(of: name)
        let failed = callback { [self] (failure: RaftError) in
            published.failures.withLock { $0[name] = nil }
            install(Replica(name, old.incarnation, founding: old.founding, connections)) { _ in done(failure) }
        }
        // This replays the replica's log, so it runs on a loop for builds.
        let work = Block { [self, hooks] in
            do {
                let plan = try log.prepareRecovery(
                    of: old.incarnation, settings: factory.configuration(of: name),
                    machine: { try factory.makeMachine(name) },
                    makePlan: { survivor, storedGeneration in
                        try RecoveryPlan(
                            of: survivor, address: address, incarnation: incarnation,
                            mark: newGeneration, gap: hooks.recoveryGap, parent: oldGeneration ?? storedGeneration,
                            condition: condition, group: name)
                    })
                if let loss = condition.ownLoss {
                    let path = try log.setAside(
                        old.incarnation, cluster: template.cluster, reason: "recovered: \(loss)")
                    logger.warning("set aside in \(path): \(loss)")
                }
                hooks.onRecovery?(plan)
                write(plan, replacing: old, done)
            } catch {
                let failure = RaftError(error, or: .stateMachine)
                loop.post(Block { failed(failure) })
            }
        }
        stop(old, LinkEnd("host \(id) recovers group \(name)")) { [context] in context.loops.builds().post(work) }
    }

    /// Begins the successor before it ends the old replica, so that a crash in between loses no data. Can be called on
    /// any thread.
    private nonisolated func write(_ plan: RecoveryPlan, replacing old: Replica<Machine>, _ done: @escaping Changed) {
        let name = old.name
        let written: Changed = { [self] failure in
            onLoop { $0.finishRecovery(of: name, plan, failure: failure, done) }
        }
        log.begin(plan, of: name) { [log] outcome in
            if let failure = outcome.failure { return written(failure) }
            log.end(old.incarnation, of: name, .left) { written($0.failure) }
        }
    }

    private func finishRecovery(of name: String, _ plan: RecoveryPlan, failure: RaftError?, _ done: @escaping Changed) {
        // The host stops after a failure of its log, so nothing is started again.
        if let failure { return finishChange(of: name, failure: failure, done) }
        forget(name, .left)
        memory[move: name] = nil
        memory[generationOf: plan.incarnation] = plan.mark
        logger.warning(
            "group \(name) is recovered through entry \(plan.survivor.last), without the hosts \(plan.lost.map(\.id))"
        )
        install(Replica(name, plan.incarnation, founding: nil, connections), done)
    }
}
