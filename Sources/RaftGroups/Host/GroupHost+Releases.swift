internal import Logging
package import Raft
internal import RaftStorage

// What a host does before and after its program changes.

extension GroupHost {
    /// Call it before ``tryProgram(_:)``; it blocks.
    package func loadSkippedEntries() throws(RaftError) {
        let found = try log.skippedEntries()
        skipped.withLock { $0 = found }
    }

    /// Replays the replicas for which `check` returns one. Call it before the start; it blocks.
    ///
    /// A replica's own start would find the same. But other groups could have raised their versions by then, and neither
    /// program could run all of them.
    package func tryProgram(_ check: (Incarnation) -> ReplayCheck?) throws(RaftError) {
        var names = Set<String>()
        for (replica, header) in log.contents.replicas where names.insert(header.name).inserted {
            guard !memory[isOutdated: replica], !memory[isOutvoted: replica], let check = check(replica),
                let reason = objection(to: replica, of: header.name, check)
            else { continue }
            throw RaftError(
                reason.code, "host \(id) does not start, because of group \(header.name): \(reason.message)")
        }
    }

    /// Damage is none: it stops only its replica.
    private func objection(to replica: Incarnation, of name: String, _ check: ReplayCheck) -> RaftError? {
        let (store, snapshots) = (ReplicaStore(log, replica), log.snapshots(of: replica))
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

    /// Makes snapshots for at most two seconds, so that the next program has little to replay. Like a single node, it makes
    /// none for a large state, or while this program may be taken back.
    package func makeLastSnapshots(_ done: @escaping @Sendable () -> Void) {
        guard Machine.makesSnapshots, template.snapshotPolicy != .manual, status.problem == nil else { return done() }
        let due = allGroups.sorted { $0.key < $1.key }.map(\.value).filter { group in
            group.node.withStatus {
                $0.role != .stopped && $0.applicationVersion >= template.applicationVersion
                    && $0.snapshot?.last.index != $0.lastApplied && $0.snapshot?.byteCount ?? 0 <= 16 << 20
            }
        }
        let waiting = Locked<Block?>(Block(done))
        let finish = Block { waiting.withLock { $0.take() }?.activate() }
        @Sendable func make(_ rest: ArraySlice<Group>) {
            guard let group = rest.first, waiting.withLock({ $0 != nil }) else { return finish.activate() }
            group.node.triggerSnapshot { result in
                group.reads.post(
                    Block {
                        // Otherwise only a purge removes old snapshots, and a short log is not purged.
                        if result.failure == nil, waiting.withLock({ $0 != nil }) {
                            try? group.snapshots.prune(endingBefore: 0)
                        }
                        make(rest.dropFirst())
                    })
            }
        }
        loop.after(.seconds(2), finish)
        make(due[...])
    }
}
