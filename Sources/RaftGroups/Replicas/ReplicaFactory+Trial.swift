internal import Raft
internal import RaftStorage

// Tries a new program on the data before the host starts.

extension ReplicaFactory {
    /// Replays the replicas for which `check` returns one. Call it before the start; it blocks.
    ///
    /// A replica's own start would find the same. But other groups could have raised their versions by then, and neither
    /// program could run all of them.
    func tryProgram(_ check: (Incarnation) -> ReplayCheck?) throws(RaftError) {
        var names = Set<String>()
        for (replica, header) in log.contents.replicas where names.insert(header.name).inserted {
            guard !memory[isOutdated: replica], !memory[isOutvoted: replica], let check = check(replica),
                let reason = objection(to: replica, of: header.name, check)
            else { continue }
            throw RaftError(
                reason.code, "host \(id) does not start, because of group \(header.name): \(reason.message)")
        }
    }

    /// Why the program does not fit a replica. Damage is no objection, because it stops only that replica.
    private func objection(to replica: Incarnation, of name: String, _ check: ReplayCheck) -> RaftError? {
        let store = ReplicaStore(log, replica)
        let snapshots = log.snapshots(of: replica)
        var settings = configuration(of: name)
        // Such a trap stops only this replica, too.
        guard settings.environment.traps?.stops(settings.cluster) != true else { return nil }
        settings.environment.replayCheck = check
        guard let replay = try? TrialReplay(log: store, recovered: store.open(), store: snapshots) else { return nil }
        guard replay.applicationVersion <= settings.applicationVersion else {
            return RaftError(
                .wrongDirectory,
                "it has version \(replay.applicationVersion), and this program \(settings.applicationVersion); start the newer program"
            )
        }
        if let newest = replay.newest, (try? snapshots.reader(of: newest.id).verify()) == nil { return nil }
        guard let machine = try? makeMachine(name) else { return nil }
        do throws(RaftError) {
            var state = try replay.run(machine, from: replay.newest, through: .zero, settings: settings).state
            try? state.close()
            return nil
        } catch {
            return error.code == .stateMachine ? error : nil
        }
    }
}
