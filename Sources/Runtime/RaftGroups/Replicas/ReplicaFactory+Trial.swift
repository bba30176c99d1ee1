internal import Logging
internal import Raft
internal import RaftStorage

// Tries a new program on the data before the host starts.

extension ReplicaFactory {
    /// Replays the replicas for which `check` returns one. Call it before the start; it blocks.
    ///
    /// A replica's own start would find the same. But other groups could have raised their versions by then, and neither
    /// program could run all of them.
    func tryProgram(_ check: (Incarnation) -> ReplayCheck?) throws(RaftError) {
        try forEachReplica(check) { name, replay, check throws(RaftError) in try replayLog(of: name, replay, check) }
    }

    /// Runs the ``Rehearsal`` of each replica. Call it before the start; it blocks.
    func rehearse(_ check: (Incarnation) -> ReplayCheck?) throws(RaftError) {
        guard Machine.machineHooks != nil else { return }
        try forEachReplica(check) { name, replay, check throws(RaftError) in
            let rehearsal = Rehearsal<Machine>(replay, settings: configuration(of: name), logger: logger)
            try rehearsal.run(after: check) { try makeMachine(name) }
        }
    }

    /// Leaves out the replicas with damage or with a trap in their state, because either stops only that replica.
    private func forEachReplica(
        _ check: (Incarnation) -> ReplayCheck?, _ body: (String, TrialReplay, ReplayCheck) throws(RaftError) -> Void
    ) throws(RaftError) {
        var names = Set<String>()
        for (replica, header) in log.contents.replicas where names.insert(header.name).inserted {
            guard !memory[isOutdated: replica], !memory[isOutvoted: replica], let check = check(replica),
                template.environment.traps?.stops(context.cluster(ofGroup: header.name)) != true
            else { continue }
            let store = ReplicaStore(log, replica)
            guard let replay = try? TrialReplay(log: store, recovered: store.open(), store: log.snapshots(of: replica))
            else { continue }
            do { try body(header.name, replay, check) } catch {
                throw RaftError(
                    error.code, "host \(id) does not start, because of group \(header.name): \(error.message)")
            }
        }
    }

    private func replayLog(of name: String, _ replay: TrialReplay, _ check: ReplayCheck) throws(RaftError) {
        var settings = configuration(of: name)
        settings.environment.replayCheck = check
        guard replay.applicationVersion <= settings.applicationVersion else {
            throw RaftError(
                .wrongDirectory,
                "it has version \(replay.applicationVersion), and this program \(settings.applicationVersion); start the newer program"
            )
        }
        guard replay.isIntact(replay.newest), let machine = try? makeMachine(name) else { return }
        do throws(RaftError) {
            var state = try replay.run(machine, from: replay.newest, through: .zero, settings: settings).state
            try? state.close()
        } catch {
            if error.code == .stateMachine { throw error }
        }
    }
}
