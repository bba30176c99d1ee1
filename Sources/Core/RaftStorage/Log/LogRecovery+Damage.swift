internal import Raft

// Reads on after damage. Each frame names the entry that it follows, so the intact frames at the end of a log determine
// all entries after the lowest one that they name, whatever the damaged frames appended or truncated.

extension LogRecovery {
    /// Consecutive intact frames.
    struct Stretch {
        let replay: LogRecovery
        /// What ends it; nil if it reaches the end of the log.
        let damage: RaftError?
    }

    /// Replays every stretch of the log, in order. There is at least one.
    func stretches() throws(RaftError) -> [Stretch] {
        var (found, replay): ([Stretch], LogRecovery) = ([], self)
        while true {
            do throws(RaftError) {
                try replay.run()
                return found + [Stretch(replay: replay, damage: nil)]
            } catch {
                guard error.code == .corrupt else { throw error }
                found.append(Stretch(replay: replay, damage: error))
                let place = max(replay.reached, replay.start ?? replay.reached)
                guard let next = try intactFrame(after: place) else { return found }
                replay = self
                replay.start = next
                replay.passed = LogDamage(
                    segment: next.segment - (next.offset == Format.firstFrame ? 1 : 0), error: error)
            }
        }
    }

    private func intactFrame(after damage: LogPosition) throws(RaftError) -> LogPosition? {
        for number in try listSegments() where number >= damage.segment {
            do throws(RaftError) {
                var window = SegmentWindow(
                    try Segment.open(
                        number: number, incarnation: incarnation, in: directory, mode: .read, fileSystem: fileSystem))
                var from = max(Format.firstFrame, number == damage.segment ? damage.offset + 8 : 0)
                while let offset = try window.validHeader(from: from) {
                    if try window.frame(at: offset).damage == nil {
                        return LogPosition(segment: number, offset: offset)
                    }
                    from = offset + 8
                }
            } catch {
                guard error.code == .corrupt else { throw error }
            }
        }
        return nil
    }

    /// Like ``run()``, but begins after the last damage if a verified snapshot covers all entries before that.
    mutating func runPastCoveredDamage() throws(RaftError) {
        let all = try stretches()
        self = all[0].replay
        guard let damage = all[0].damage else { return }
        guard let last = all.last, last.damage == nil, try isCovered(last.replay.shape) else { throw damage }
        self = last.replay
    }

    private func isCovered(_ rest: LogShape) throws(RaftError) -> Bool {
        let folder = parentDirectory(of: directory) + "/snapshots"
        return try SnapshotDirectory.verified(in: folder, fileSystem) {
            // A snapshot that the log does not hold replaces it: a crash has interrupted its installation.
            $0 == rest.purged || $0.index > rest.purged.index
        } != nil
    }
}
