internal import Logging
internal import Raft
internal import RaftStorage

// Continues a group that has lost its majority from this host's replica, by the rules of `RecoveryPlan`.

extension GroupHost {
    /// Ends once this host leads the group as its only voter.
    package func recover(_ name: String, within timeout: Duration, _ call: HostCall) {
        if let fault = FoundingRules.fault(ofName: name) { return call.end(.failure(fault)) }
        run(call, "recovering group \(name)", timeout) { [self] in recover(name, call) }
    }

    private func recover(_ name: String, _ call: HostCall) {
        let asking = replicas[name]
        asking?.recoveryCount += 1
        connections.askAll(.inquire, name) { [self] reports, failures in
            asking?.recoveryCount -= 1
            func refuse(_ reason: String) {
                call.end(.failure(RaftError(.invalidConfiguration, "recovery refused: \(reason)")))
            }
            // It may be busy with its own recovery.
            let silent = failures.keys.sorted().compactMap { connections.peers[$0] }
            if let busy = silent.first(where: { $0.isReachable && $0.beat?.waitsToRejoin != true })?.id {
                return retry(call, because: "host \(busy) has not answered") { [self] in recover(name, call) }
            }
            // It may hold more, complete the majority, or be the recovered group.
            if let late = reports.first(where: \.report.isStarting)?.host {
                return retry(call, because: "the replica on host \(late) is starting") { [self] in recover(name, call) }
            }
            guard changing[name] == nil, isStarted, !isStopping else {
                return retry(call, because: "its replica is starting or ending") { [self] in recover(name, call) }
            }
            guard let replica = replicas[name] else {
                return call.end(
                    .failure(RaftError(.unknownNode, "host \(id) has no replica of group \(name) to recover from")))
            }
            let own = report(name)
            let isOutdated = memory[isOutdated: replica.incarnation]
            if own.configuration?.isSoleVoter(id) == true, !isOutdated { return awaitLeader(name, call) }
            let evidence = EndingRules.ending(of: (id, own), in: reports)
            if evidence?.by.report.knowledge == .deleted || own.configuration?.hasEnded == true {
                return call.end(.failure(FoundingRules.deleted(name)))
            }
            let running = reports.filter { $0.host != id && $0.report.stopReason == nil }
            if let leader = reports.first(where: { $0.host == $0.report.leader })?.host {
                return refuse("host \(leader) leads group \(name)")
            }
            if let other = evidence?.by.host {
                return refuse("group \(name) was recovered on host \(other)")
            }
            if let (host, better) = EndingRules.stoppedReplica(holdingMoreThan: (id, own), in: reports) {
                return refuse(
                    "host \(host) holds more of group \(name): its log ends at \(better.last), that of host \(id) at \(own.last). Its replica has stopped: restart that host, or recover there. To go on without it, set it aside with `raft group delete \(name) --on \(host)`"
                )
            }
            let cluster = configuration(of: name).cluster
            let others = running.filter { $0.report.generation == own.generation || own.generation == nil }.compactMap {
                host, report in
                report.configuration.map {
                    Survivor(
                        cluster: cluster, node: host, incarnation: report.incarnation, hardState: HardState(),
                        last: report.last, snapshot: nil, configuration: $0, configurationID: .zero)
                }
            }
            // So two hosts that reach each other never both recover a group.
            if let equal = others.first(where: { $0.last == own.last && $0.node < id }),
                !others.contains(where: { $0.last > own.last })
            {
                return refuse(
                    "host \(equal.node) holds as much of group \(name), and has a lower id; if a majority is lost, recover there"
                )
            }
            // That does not cover stopped replicas, or a log that has grown since its answer.
            if let rival = reports.first(where: { $0.host != id && $0.report.isRecovering })?.host {
                return rival < id
                    ? refuse("group \(name) is being recovered on host \(rival)")
                    : retry(call, because: "host \(rival) recovers it too") { [self] in recover(name, call) }
            }
            replace(replica, comparing: others, call)
        }
    }

    /// Stops the replica, and starts its successor, or the replica itself if the recovery is refused or fails.
    private func replace(_ old: Replica, comparing others: [Survivor], _ call: HostCall) {
        let (name, address) = (old.name, connections.beat.address)
        let (incarnation, mark) = (Incarnation(rawValue: max(random.next(), 1)), max(random.next(), 1))
        let (generation, isRunning) = (report(name).generation, stopReason(of: name) == nil)
        changing[name] = []
        let work = Block { [self] in
            do {
                let plan = try log.prepareRecovery(
                    of: old.incarnation, settings: configuration(of: name), machine: { try makeMachine(name) },
                    makePlan: {
                        try RecoveryPlan(
                            of: $0, comparing: others, address: address, incarnation: incarnation, mark: mark,
                            gap: recoveries?.gap,
                            parent: generation ?? $1, canStart: isRunning)
                    })
                recoveries?.observe(plan)
                begin(plan, replacing: old, call)
            } catch {
                let (same, failure) = (old.incarnation, RaftError(error, or: .stateMachine))
                loop.post(
                    Block { [self] in
                        restart(Replica(name, same, founding: old.founding, connections)) {
                            call.end(.failure(failure))
                        }
                    })
            }
        }
        stop(old, LinkEnd("host \(id) recovers group \(name)")) { [loops] in loops.builds().post(work) }
    }

    /// Can be called on any thread.
    private func begin(_ plan: RecoveryPlan, replacing old: Replica, _ call: HostCall) {
        let name = old.name
        log.begin(plan, of: name) { [self] outcome in
            // The host stops after either failure.
            if case .failure(let error) = outcome { return finishChange(name) { call.end(.failure(error)) } }
            log.end(old.incarnation, of: name, .left) { [self] outcome in
                if case .failure(let error) = outcome { return finishChange(name) { call.end(.failure(error)) } }
                forget(name, .left)
                (memory[move: name], memory[generationOf: plan.incarnation]) = (nil, plan.mark)
                logger.warning(
                    "group \(name) is recovered through entry \(plan.survivor.last), without the hosts \(plan.lost.map(\.id))"
                )
                restart(Replica(name, plan.incarnation, founding: nil, connections)) { [self] in awaitLeader(name, call)
                }
            }
        }
    }

    private func restart(_ replica: Replica, then done: @escaping @Sendable () -> Void) {
        let name = replica.name
        (replicas[name], tombstones[name]) = (replica, nil)
        startFailures.withLock { $0[name] = nil }
        guard !isStopping else { return finishChange(name, done) }
        start(replica) { [self] in loop.post(Block { [self] in finishChange(name, done) }) }
    }

    // MARK: Replicas that are left behind

    func isSuperseded(_ hello: Hello) -> Bool {
        report(name(in: hello.cluster)).supersedes(hello.node, hello.incarnation, of: hello.bootstrap)
    }

    func heardSuperseded(_ transport: ReplicaTransport) {
        guard let name = (transport.receiver?.hello.cluster).map(name(in:)), replicas[name]?.transport === transport,
            changing[name] == nil,
            !isStopping
        else { return }
        end(name, .superseded)
    }

    /// Sets this host's replica aside, if it has stopped or another group of the same name has a leader.
    package func discard(_ name: String, within timeout: Duration, _ call: HostCall) {
        if let fault = FoundingRules.fault(ofName: name) { return call.end(.failure(fault)) }
        run(call, "discarding the replica of group \(name)", timeout) { [self] in discard(name, call) }
    }

    private func discard(_ name: String, _ call: HostCall) {
        connections.askAll(.inquire, name) { [self] reports, _ in
            guard replicas[name] != nil else { return call.end(.success(())) }
            if changing[name] == nil, !isStopping {
                let own = report(name)
                let hasRival = reports.contains {
                    $0.host == $0.report.leader && $0.report.generation != own.generation
                }
                guard own.stopReason != nil || own.generation != nil && hasRival
                else {
                    let text =
                        "no other group \(name) has a leader, so the replica on host \(id) is needed; move it, or delete the whole group"
                    return call.end(.failure(RaftError(.invalidConfiguration, text)))
                }
                return end(name, as: .left, keepingBecause: "an operator has discarded it") {
                    call.end($0.map { .failure($0) } ?? .success(()))
                }
            }
            retry(call, because: "it is ending") { [self] in discard(name, call) }
        }
    }
}
