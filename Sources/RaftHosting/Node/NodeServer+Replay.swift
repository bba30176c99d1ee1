internal import Logging
package import Raft
internal import RaftStorage

extension NodeServer {
    /// The node's settings, with a check of its replay against the mark in the directory.
    package func checkingReplay(_ fingerprint: @escaping @Sendable (Any) -> StateFingerprint) -> Configuration {
        var (configuration, earlier) = (configuration, ReplayMark?.none)
        guard !configuration.environment.isWitness else { return configuration }
        do { earlier = try replayMark.read() } catch {
            logger.warning("this start cannot check that the log leads to the same state as before: \(error)")
        }
        let hasWarned = Locked(false)
        configuration.environment.replayCheck = ReplayCheck(
            earlier: earlier, build: Release.build ?? "", fingerprint: fingerprint
        ) {
            [file = replayMark, thread = shared.preparation, logger] mark in
            file.set(mark)
            thread.post(
                Block {
                    do { try file.flush() } catch {
                        guard !hasWarned.withLock({ exchange(&$0, with: true) }) else { return }
                        logger.warning("cannot record the state for the check at the next start: \(error)")
                    }
                })
        }
        return configuration
    }
}
