internal import Raft

// Runs that end with the loss of a majority. The cluster is recovered from a surviving node and checked again.

extension SimulationProfile {
    /// How a run ends.
    package enum Finale: String, CaseIterable, Sendable {
        /// All nodes are repaired, or at least a majority.
        case healed
        /// A majority of the voters is lost permanently. An operator recovers the cluster from one of the others.
        case recovered
    }

    /// Draws from a separate random source, so that runs that end with a repair do not change.
    mutating func drawFinale(_ source: RandomSource) {
        var random = source
        // A recovered log starts after a snapshot.
        if makesSnapshots, random.next() % 100 < 12 { finale = .recovered }
    }
}

extension Simulation {
    /// Otherwise the old members go on, as after a drill, and test that the new cluster takes nothing from them.
    private var supersedes: Bool { seed % 2 == 1 }

    /// Returns false if there is nothing to recover from, or if the recovery is refused. All nodes are down then.
    func endWithRecovery() throws(Violation) -> Bool {
        cluster.repair()
        // Every node opens what the faults have left, without contact to the others, so that their data still differs.
        let ids = nodes.map(\.id)
        network.setCut(Set(ids.flatMap { a in ids.filter { $0 != a }.map { NodePair(from: a, to: $0) } }))
        for node in nodes { node.start() }
        try run(for: .seconds(2))
        for node in nodes { node.crash(losingPower: false) }
        workload.checkOutcomes(isCutShort: true)
        if let violation = checker.violation { throw violation }
        guard let (survivor, lost) = try recover() else { return false }
        try goOn(from: survivor, lost)
        return true
    }

    /// Chooses the lost nodes, and recovers from the best of the others, as `raft recover` does. Returns nil if the
    /// recovery is refused, or if no node is left.
    private func recover() throws(Violation) -> (SimulatedNode, lost: [SimulatedNode])? {
        var random = RandomSource(seed: seed ^ 0x7265_636F)
        let voters = checker.committedConfiguration?.voters ?? []
        var atHand = nodes.filter { voters.contains($0.id) && !$0.isRotten }
        // Remove nodes until the remaining ones are no majority.
        while checker.canElect(atHand.map(\.id)) || atHand.count * 2 > voters.count {
            guard atHand.count > 1 else { return nil }
            atHand.remove(at: Int(random.next() % UInt64(atHand.count)))
        }
        guard !atHand.isEmpty else { return nil }
        let lost = nodes.filter { node in !atHand.contains { $0 === node } }
        // An operator may choose any of them with data, and is told if another one holds more.
        let data = atHand.filter { !$0.settings.environment.isWitness }
        guard !data.isEmpty else { return nil }
        var choice = Int(random.next() % UInt64(data.count))
        var acceptsLoss = false
        for _ in 0...atHand.count {
            let node = data[choice]
            let others = atHand.filter { $0 !== node }
            do {
                try recover(node, comparing: others, acceptsLoss: acceptsLoss)
                return (node, lost)
            } catch let violation as Violation {
                throw violation
            } catch let error as RaftError where error.code == .invalidConfiguration {
                say("\(error.message)")
                guard let longer = error.cause as? LongerLog else { return nil }
                if longer.isUsable, let better = data.firstIndex(where: { $0.id == longer.node }) {
                    choice = better
                } else if !longer.isUsable {
                    // The operator accepts that the entries are lost which only the witness knows of.
                    acceptsLoss = true
                } else {
                    return nil
                }
            } catch {
                throw Violation(invariant: "I21", text: "cannot recover from node \(node.id): \(error)")
            }
        }
        return nil
    }

    private func recover(_ node: SimulatedNode, comparing others: [SimulatedNode], acceptsLoss: Bool) throws {
        let old = checker
        let kept = others.filter { !acceptsLoss || !$0.settings.environment.isWitness }
        let held = kept.compactMap { old.mirrors[$0.id]?.ids.last }.max() ?? .zero
        let lost = nodes.map(\.id).filter { $0 != node.id }
        try node.recover(comparing: others, acceptsLoss: acceptsLoss, supersedes: supersedes) { plan in
            // I7: the recovery loses no entry that one of the available directories holds.
            guard held <= plan.survivor.last else {
                throw Violation(
                    invariant: "I7",
                    text: "recovered through \(plan.survivor.last), but another available directory holds \(held)")
            }
            let next = SafetyChecker(after: old, plan, spares: lost)
            next.watchElections(joining: Set(lost))
            next.messages = MessageChecker()
            // Must happen before the state is written, because that applies commands again.
            cluster.watchSessions(of: node.id, through: plan.survivor.last.index, by: next)
            return next
        }
    }

    /// Starts the recovered cluster and checks it.
    ///
    /// The survivor leads a new cluster. New nodes join it under the ids of lost ones, with empty disks. Some of the
    /// lost nodes return, too. They belong to the old cluster, and the new one must accept nothing from them. They reach
    /// the new nodes only later, because a node with an empty disk joins whichever cluster contacts it first.
    private func goOn(from survivor: SimulatedNode, _ lost: [SimulatedNode]) throws(Violation) {
        var random = RandomSource(seed: seed ^ 0x6C6F_7374)
        cluster.goOn(by: survivor.checker)
        var core = [survivor]
        for node in lost {
            if core.count < 5, random.next() % 4 != 0 {
                node.join(survivor.checker)
                tally.oldSessions[node.id] = nil
                core.append(node)
            }
        }
        say("recovered from \(survivor.id); new: \(core.dropFirst().map(\.id))")
        let old = nodes.filter { node in !core.contains { $0 === node } }
        network.setCut(
            Set(
                core.dropFirst().flatMap { new in
                    old.flatMap { [NodePair(from: new.id, to: $0.id), NodePair(from: $0.id, to: new.id)] }
                }))
        workload.goOn(with: core, by: checker)
        for node in [survivor] + lost { node.start() }
        try wait(until: scheduler.now + timeout * 10 + .seconds(1), "L1", "the survivor did not become leader") {
            survivor.role == .leader
        }
        // Snapshots and checks read every session, or the whole history, so a fast survivor makes a run very slow.
        let mostEntries = checker.committed.count + 1000
        for node in core.dropFirst() {
            let limit = timeout * 50 + .seconds(30)
            var deadline = scheduler.now + limit
            var reached = LogIndex(0)
            while checker.committedConfiguration?.voterSets.allSatisfy({ $0.contains(node.id) }) != true {
                guard scheduler.now <= deadline else { throw failed("L4", "node \(node.id) did not become a voter") }
                // Small appends over a long link may be slower than the clients, so these stop, and progress counts.
                if scheduler.now > deadline - limit / 2 || checker.committed.count > mostEntries {
                    workload.isActive = false
                    let last = node.node?.status.last.index ?? 0
                    if last > reached { deadline = scheduler.now + limit }
                    reached = last
                }
                let isThere = checker.committedConfiguration?.contains(node.id) == true
                core.first { $0.role == .leader }?.ask(
                    isThere ? .promote(node.id) : .add(node.id, address: "simulated:\(node.id)"))
                try run(for: .milliseconds(300))
            }
        }
        network.setCut([])
        workload.isActive = false
        workload.beginAudit(writes: 10, through: core)
        try wait(until: backlogDeadline(core), "L2", "ten writes and reads did not succeed") {
            [self] in workload.auditIsDone
        }
        try converge(core, "L4", "the logs did not converge")
        // All earlier calls have returned after this time.
        try run(for: .seconds(4))
        try checkHistory()
        try checkSuccession(by: survivor, core: core, old: old)
    }

    /// Invariant I47: A member stops for another generation only if that supersedes its own. A superseded member that
    /// calls its successor always stops.
    private func checkSuccession(by survivor: SimulatedNode, core: [SimulatedNode], old: [SimulatedNode])
        throws(Violation)
    {
        if let node = (supersedes ? core : nodes).first(where: { $0.successor != nil }) {
            throw failed("I47", "node \(node.id) has stopped, although nobody has superseded its generation")
        }
        let ancestors = survivor.node?.status.configuration?.ancestors ?? []
        try wait(until: scheduler.now + timeout * 50, "I47", "a superseded node goes on campaigning or leading") {
            !old.contains { node in
                guard let running = node.storeNode, case let status = running.status, let members = status.configuration
                else { return false }
                return [.candidate, .leader].contains(status.role) && members.isVoter(survivor.id)
                    && !members.isWitness(survivor.id) && running.clusterGenerationID.map(ancestors.contains) == true
            }
        }
    }
}
