/// Applies a stopped node's data to a state machine, as a start would. Writes nothing.
package struct TrialReplay {
    private let log: any LogStore
    private let store: any SnapshotStore
    private let recovery: SnapshotRecovery

    package init(log: any LogStore, recovered: RecoveredLog, store: any SnapshotStore) throws {
        self.log = log
        self.store = store
        recovery = try SnapshotRecovery(recovered, store.open().manifests)
    }

    package var last: LogID { recovery.log.last }
    package var applicationVersion: UInt32 { recovery.membership.current?.policy.applicationVersion ?? 0 }
    package var newest: SnapshotManifest? { recovery.snapshots.first }
    /// The snapshot with which the longest replay begins; nil for the empty state.
    package var oldest: SnapshotManifest? { recovery.log.purged == .zero ? nil : recovery.snapshots.last }

    /// Like ``oldest``, but not before an entry. The newest snapshot if all are before it.
    func oldest(notBefore index: LogIndex) -> SnapshotManifest? {
        index == 0 ? oldest : recovery.snapshots.last { $0.last.index >= index } ?? newest
    }

    func applicationVersion(after index: LogIndex) -> UInt32 {
        recovery.configurations.last { $0.id.index <= index }?.configuration.policy.applicationVersion ?? 0
    }

    /// Reads the whole snapshot. The empty state is always intact.
    package func isIntact(_ snapshot: SnapshotManifest?) -> Bool {
        guard let snapshot else { return true }
        return (try? store.reader(of: snapshot.id).verify()) != nil
    }

    /// Returns the state after `end`, and the warnings of the start.
    package func run<Machine: StateMachine>(
        _ machine: sending Machine, from snapshot: SnapshotManifest?, through end: LogIndex, settings: Configuration
    ) throws(RaftError) -> (state: Machine, warnings: [String]) {
        var passed: [LogID: Set<String>] = [:]
        if settings.environment.traps == nil {
            passed = try PassedEntries.find(in: log, recovery, maximumBytes: settings.maximumApplyBytes)
        }
        let loop = OfflineLoop()
        let mailbox = MessageQueue<Message>(loop: loop)
        let applier = Applier<Machine>(
            machine: machine, loop: loop, node: mailbox, reader: LogReader(store: log, loop: loop),
            maximumBytes: settings.maximumApplyBytes, builder: SnapshotBuilder(store: store, builds: loop, reads: loop),
            settings: settings, passedEntries: passed)
        defer { applier.abandon() }
        let start = ApplierStart(
            logEnd: last, purged: recovery.log.purged, snapshots: snapshot.map { [$0] } ?? [],
            configurations: recovery.configurations, clusterGenerationID: recovery.membership.clusterGenerationID,
            incarnation: recovery.log.incarnation)
        let opened = Locked<Result<LogID?, RaftError>?>(nil)
        applier.open(start) { result in opened.withLock { $0 = result } }
        loop.run()
        let applied = try opened.withLock { $0 }?.get()?.index ?? 0
        let findings = start.findings.withLock { $0 }
        // This node could start from its whole log, but a member with a purged one could not.
        guard findings.unusable.isEmpty else {
            throw RaftError(.stateMachine, findings.warnings.joined(separator: "; "))
        }
        if applied < end { applier.apply(CommittedRun(first: applied.next, through: end, entries: nil, calls: [])) }
        loop.run()
        if let failure = applier.onLoop({ $0.failure }) { throw failure }
        var warnings = findings.warnings
        if let difference = applier.gate.difference {
            let text = "this program \(difference.text)"
            guard settings.acceptsChangedReplay else {
                throw RaftError(
                    .stateMachine,
                    "\(text). Let the change wait for a version, or set acceptsChangedReplay: see docs/library/change-your-program.md"
                )
            }
            warnings.append(text)
        }
        return (applier.onLoop { Taken(machine: $0.machine) }.machine, warnings)
    }

    private struct Taken<Machine>: @unchecked Sendable {
        // @unchecked: the Applier runs on the caller's thread, and is not used again.
        let machine: Machine
    }
}
