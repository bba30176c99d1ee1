internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftEtcdClient
internal import RaftKeyValueModel
internal import RaftTransport

extension EtcdImport {
    /// Copies the changes of etcd, until all of them are here and the import may end.
    func follow(_ connection: EtcdConnection) async throws {
        let first = state.withLock { $0.appliedRevision } + 1
        let watch = try await connection.watch(EtcdKeys(settings.range), from: first, timeout: settings.timeout)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                do { try await self.copyChanges(of: watch, connection) } catch let error as RPCStatus {
                    // The other task has ended the watch. What was read of it is written.
                    guard error.code == .cancelled, !Task.isCancelled else { throw error }
                }
            }
            group.addTask {
                try await self.waitForEnd(watch, connection)
                watch.cancel()
            }
            // Not waitForAll(): if one task fails, it waits for the other one, which would never end.
            while try await group.next() != nil {}
        }
    }

    private func copyChanges(of watch: EtcdWatchStream, _ connection: EtcdConnection) async throws {
        var events = RevisionEvents()
        while true {
            var batches = ChangeBatches()
            var full: [[ImportChange]] = []
            var (applied, told) = (Int64(0), Int64(0))
            for update in try await watch.next() {
                try check(update)
                state.withLock { state in
                    state.history.note(update.events.filter { !$0.isDeletion }.map(\.entry), at: update.revision)
                }
                for revision in events.add(update) {
                    full += batches.add(try changes(revision))
                    applied = revision.number
                }
                if update.events.isEmpty { told = update.revision }
                // Etcd says that this watch has nothing more to tell.
                if update.events.isEmpty, !update.isForAll { applied = max(applied, update.revision) }
            }
            for batch in full + [batches.take()] {
                try await grantLeases(of: batch, connection)
                try await write(batch, connection)
            }
            let dividedCount = batches.dividedCount
            state.withLock { state in
                state.appliedRevision = max(state.appliedRevision, applied)
                state.toldRevision = max(state.toldRevision, applied, told)
                state.dividedCount += dividedCount
            }
        }
    }

    private func check(_ update: EtcdWatchUpdate) throws {
        guard update.isCancelled else { return }
        if update.compactRevision > 0 {
            throw Restart(
                reason: "etcd has compacted its changes up to revision \(update.compactRevision), and not all were read"
            )
        }
        let isDenied = update.cancelReason.contains("permission denied")
        throw RPCStatus(
            isDenied ? .permissionDenied : .unavailable,
            "the watch was cancelled: \(update.cancelReason.isEmpty ? "no reason given" : update.cancelReason)")
    }

    private func changes(_ revision: RevisionEvents.Revision) throws -> [ImportChange] {
        try revision.events.compactMap { event in
            if !event.isDeletion, try accepts(event.entry) { return ImportChange(putting: event.entry) }
            // A key that is left out must not keep an older value. Longer keys were never copied.
            return event.entry.key.count <= ImportLimits.maximumKeyBytes ? .delete(event.entry.key) : nil
        }
    }

    /// Reports how far the copy is behind, and returns when it is not and the import may end.
    private func waitForEnd(_ watch: EtcdWatchStream, _ connection: EtcdConnection) async throws {
        var reported: Int64?
        var nextReport = clock.now
        while true {
            let newest = try await newestRevision(connection)
            // The newest changes may concern other keys, of which the watch tells nothing.
            if settings.range != KeyRange() { watch.requestProgress() }
            try await clock.pause(.seconds(1))
            let behind = max(0, newest - state.withLock { $0.toldRevision })
            if behind == 0, isStopping || settings.endsWhenCaughtUp { return }
            guard behind != reported, clock.now >= nextReport else { continue }
            report(
                behind == 0
                    ? "every change of etcd is copied; press Ctrl-C when no program writes to etcd any more"
                    : "\(behind) revisions behind etcd")
            reported = behind
            nextReport = clock.now + .seconds(10)
        }
    }
}
