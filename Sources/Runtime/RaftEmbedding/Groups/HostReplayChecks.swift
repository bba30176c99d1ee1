internal import RaftStorage

/// Records the states of a host's replicas, and gives each start its ``ReplayCheck``.
struct HostReplayChecks: Sendable {
    private let marks: SharedReplayMarks
    private let build = Release.build ?? ""
    private let logger: Logger
    private let hasWarned = Locked(false)

    init(_ shared: SharedServices) {
        marks = SharedReplayMarks(in: shared.directory.path)
        logger = shared.logger
        do { try marks.load() } catch {
            logger.warning("this start cannot check that the log leads to the same states as before: \(error)")
        }
    }

    func check(of replica: Incarnation) -> ReplayCheck {
        ReplayCheck(earlier: marks.mark(of: replica), build: build, fingerprint: StateFingerprint.of) { [marks] in
            marks.set($0, of: replica)
        }
    }

    /// Returns a check that records nothing, if another program has recorded the replica's state.
    func trial(of replica: Incarnation, version: UInt32) -> ReplayCheck? {
        guard let mark = marks.mark(of: replica), build.isEmpty || mark.build != build || mark.version != version else {
            return nil
        }
        return ReplayCheck(earlier: mark, build: build, fingerprint: StateFingerprint.of) { _ in }
    }

    /// Like ``trial(of:version:)``, but also for a replica without a recorded state, which may still have migrations ahead.
    func rehearsal(of replica: Incarnation, version: UInt32) -> ReplayCheck? {
        marks.mark(of: replica) == nil ? check(of: replica) : trial(of: replica, version: version)
    }

    /// Waits for the disk.
    func flush(for log: SharedLog) {
        do { try marks.flush { log.header(of: $0) != nil } } catch {
            guard !hasWarned.withLock({ exchange(&$0, with: true) }) else { return }
            logger.warning("cannot record the states for the check at the next start: \(error)")
        }
    }
}
