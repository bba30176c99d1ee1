internal import Raft

// An operator's slip: a recovery of a cluster that has not lost its majority.

extension Simulation {
    /// Stops one member of a healthy cluster, and tries to recover from it while the others go on, elect a leader, or wait
    /// for it. A third of the runs end so.
    ///
    /// The recovery must be refused, even if the operator accepts a loss: it would lose committed entries (I7).
    func recoverBesideMajority(_ core: [SimulatedNode]) throws(Violation) {
        var random = RandomSource(seed: seed ^ 0x736C_6970)
        let data = core.filter { !$0.settings.environment.isWitness }
        guard random.next() % 3 == 0, !data.isEmpty, core.allSatisfy(\.isUp), checker.canServe(core.map(\.id)) else {
            return
        }
        let stopped = data[Int(random.next() % UInt64(data.count))]
        let running = core.filter { $0 !== stopped }
        stopped.crash(losingPower: false)
        if !running.isEmpty, random.next() % 2 == 0 {
            workload.beginTrial(writes: 3, among: running, allowsRefusals: true)
        }
        try run(for: timeout * Int(random.next() % 4))
        say("slip: a recovery from \(stopped.id) beside \(running.map(\.id))")
        do {
            try stopped.recover(asking: running, acceptsLoss: random.next() % 2 == 0, supersedes: true) { plan in
                throw failed(
                    "I7",
                    "node \(stopped.id) is recovered through \(plan.survivor.last), which stops the nodes \(running.map(\.id)), although no majority is lost"
                )
            }
        } catch let violation as Violation {
            throw violation
        } catch {
            say("\(error)")
        }
        // The refusal has changed nothing, so the node starts on its directory.
        stopped.start()
        try run(for: .seconds(1))
    }
}
