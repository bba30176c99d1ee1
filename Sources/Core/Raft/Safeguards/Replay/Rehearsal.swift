package import Logging

/// What a new build of an application does with a replica's data before it serves, while the earlier build can still come back.
///
/// It works on states of its own, and writes nothing. Nor does it record a trap: that ends the process during its start, and
/// is no reason to pass over an entry that the earlier build has applied.
///
/// It replays the entries that the earlier build has applied and that are still in the log, even after a clean stop.
/// Only those after the newest snapshot are replayed for a plain state machine, for the hosts of `dev`, and in a
/// rollback to a lower version or to a build that has trapped. The same holds for an application on a single node that
/// is not `Codable` or holds objects.
package struct Rehearsal<Machine: StateMachine> {
    private let replay: TrialReplay
    private var settings: Configuration
    private let logger: Logger?

    package init(_ replay: TrialReplay, settings: Configuration, logger: Logger?) {
        self.replay = replay
        self.settings = settings
        self.logger = logger
        // Such a build has served before, so this is a rollback. It would trap again at the entries that its fix has applied.
        if settings.environment.traps?.hasHeldOwnBuild == true {
            self.settings.environment.rehearsesRecentEntries = false
        }
        self.settings.environment.traps = nil
        self.settings.environment.applyMarks = nil
        self.settings.environment.replayCheck = nil
    }

    /// - Parameters:
    ///   - check: that of the coming start.
    ///   - machine: returns the state before the first command.
    /// - Throws: if the program must not start. Damage is no reason: the start itself deals with that.
    func run(after check: ReplayCheck, machine: () throws -> sending Machine) throws(RaftError) {
        do {
            try replayRecentEntries(after: check, machine: machine)
            // The entries beyond the mark may be uncommitted, or may trap in every build.
            try runMigrations(after: min(check.earlier?.entry.index ?? 0, replay.last.index), machine: machine)
        } catch {
            if let error = error as? RaftError, error.code == .stateMachine { throw error }
        }
    }

    /// A start replays only the entries after the newest snapshot, and a clean stop leaves none. This begins earlier.
    private func replayRecentEntries(after check: ReplayCheck, machine: () throws -> sending Machine) throws {
        guard settings.environment.rehearsesRecentEntries, settings.comparesCodableStates,
            !settings.acceptsChangedReplay, let mark = check.earlier, let origin = mark.origin
        else { return }
        // Going back from a faulty release must stay possible.
        guard mark.version <= settings.applicationVersion else { return }
        let base = replay.oldest(notBefore: origin)
        guard base != replay.newest, replay.isIntact(base) else { return }
        logger?.notice(
            "\(settings.cluster): replaying recent entries of another build. If the process ends here, this build traps at one of them; start the other one, or remove the file `applied` to skip this check"
        )
        var settings = settings
        settings.environment.replayCheck = ReplayCheck(
            earlier: mark, build: check.build, fingerprint: check.fingerprint, save: { _ in })
        var state = try replay.run(machine(), from: base, through: .zero, settings: settings).state
        try? state.close()
    }

    /// Runs the migrations that the cluster has yet to run, on the state after an entry.
    package func runMigrations(after entry: LogIndex, machine: () throws -> sending Machine) throws {
        let version = settings.applicationVersion
        guard let hooks = Machine.machineHooks,
            hooks.migrationVersions().contains(where: { replay.applicationVersion < $0 && $0 <= version }),
            replay.isIntact(replay.newest)
        else { return }
        let end = max(entry, replay.newest?.last.index ?? 0)
        var state = try replay.run(machine(), from: replay.newest, through: end, settings: settings).state
        defer { try? state.close() }
        logger?.notice(
            "\(settings.cluster): rehearsing the migrations to version \(version). If the process ends here, one of them has trapped; nothing was changed, so the earlier program still starts"
        )
        guard let fault = hooks.rehearseMigrations(state, replay.applicationVersion(after: end), settings) else {
            return
        }
        throw RaftError(
            .stateMachine,
            "the migration to version \(version) fails on the state after entry \(end): \(fault). Nothing was changed, so the earlier program still starts: see docs/library/change-your-program.md"
        )
    }
}
