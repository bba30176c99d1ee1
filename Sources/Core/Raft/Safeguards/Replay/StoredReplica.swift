package import Logging

/// The data of a replica that has not started, on which a new program can be tried. Its methods block, and write nothing.
package struct StoredReplica<Machine: StateMachine> {
    /// Nil for a single node.
    package let group: String?
    private let settings: Configuration
    private let check: ReplayCheck
    private let open: () throws -> TrialReplay
    private let machine: () throws -> sending Machine

    /// - Parameters:
    ///   - check: that of the coming start.
    ///   - open: if it throws, the replica is not tried. The start itself deals with damage.
    ///   - machine: returns the state before the first command.
    package init(
        group: String?, settings: Configuration, check: ReplayCheck, open: @escaping () throws -> TrialReplay,
        machine: @escaping () throws -> sending Machine
    ) {
        self.group = group
        self.settings = settings
        self.check = ReplayCheck(earlier: check.earlier, build: check.build, fingerprint: check.fingerprint) { _ in }
        self.open = open
        self.machine = machine
    }

    /// A program that has run must be able to start again, and a trap in the state stops only this replica.
    package var needsTrial: Bool {
        !check.isOfSameProgram(version: settings.applicationVersion)
            && settings.environment.traps?.stops(settings.cluster) != true
    }

    /// Does what the replica's start will do: restores the newest snapshot, and compares the state after the later entries.
    package func replayLog() throws(RaftError) {
        guard check.earlier != nil, let replay = try? open() else { return }
        guard replay.applicationVersion <= settings.applicationVersion else {
            throw RaftError(
                .wrongDirectory,
                "it has version \(replay.applicationVersion), and this program \(settings.applicationVersion); start the newer program"
            )
        }
        guard replay.isIntact(replay.newest), let initial = try? machine() else { return }
        var settings = settings
        settings.environment.replayCheck = check
        do throws(RaftError) {
            var state = try replay.run(initial, from: replay.newest, through: .zero, settings: settings).state
            try? state.close()
        } catch {
            if error.code == .stateMachine { throw error }
        }
    }

    /// Runs the ``Rehearsal`` of an application.
    package func rehearse(logger: Logger?) throws(RaftError) {
        guard Machine.machineHooks != nil, let replay = try? open() else { return }
        try Rehearsal<Machine>(replay, settings: settings, logger: logger).run(after: check, machine: machine)
    }
}
