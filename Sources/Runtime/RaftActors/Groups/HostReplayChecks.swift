internal import RaftStorage

/// Records the states of a host's replicas, and gives each start its ``ReplayCheck``.
struct HostReplayChecks: Sendable {
    private let marks: SharedReplayMarks
    private let build: String
    private let logger: Logger
    private let hasWarned = Locked(false)

    init(_ services: any ProcessServices) {
        marks = SharedReplayMarks(in: services.directory.path, fileSystem: services.settings.system.fileSystem)
        build = services.settings.system.build
        logger = services.logger
        do { try marks.load() } catch {
            logger.warning("this start cannot check that the log leads to the same states as before: \(error)")
        }
    }

    func check(of replica: Incarnation) -> ReplayCheck {
        ReplayCheck(earlier: marks.mark(of: replica), build: build, fingerprint: StateFingerprint.of) { [marks] in
            marks.set($0, of: replica)
        }
    }

    /// Waits for the disk.
    func flush(for log: SharedLog) {
        do { try marks.flush { log.header(of: $0) != nil } } catch {
            guard !hasWarned.withLock({ exchange(&$0, with: true) }) else { return }
            logger.warning("cannot record the states for the check at the next start: \(error)")
        }
    }
}
