/// How many bytes a leader can commit soon, and how long a commit takes if few wait. Pure.
///
/// It times one entry at a time, from its append until it is committed and on this node's disk. Each byte that was stored
/// meanwhile counts towards the rate.
struct CommitBacklog: Sendable {
    private struct Sample {
        let index: LogIndex
        let appendedAt: Instant
        /// With those of the entries before it.
        let byteCount: Int
        /// Whether its time is that of a round trip, not that of a queue.
        let isLight: Bool
    }

    /// So many bytes may always wait.
    private static let minimumBytes = 256 << 10
    /// A short write may meet a cache, so it proves only that a few times as much can be stored.
    private static let growth = 4
    private static let maximumCommitTime = Duration.seconds(2)
    /// Timing every commit would cost a lone caller more than it tells.
    private static let lightInterval = Duration.milliseconds(5)

    private(set) var commitTime = Duration.zero
    private var bytesPerSecond = 40e6
    private var sample: Sample?
    private var nextLightSample = Instant.zero

    /// Call it at the end of each step.
    ///
    /// - Parameter byteCount: of the commands that are in the log, and not yet stored.
    mutating func note(byteCount: Int, _ state: borrowing NodeState) {
        let stored = min(state.commitIndex, state.durableIndex)
        if let sample {
            guard stored >= sample.index else { return }
            finish(sample, after: state.now - sample.appendedAt)
        }
        let last = state.log.last.index
        guard last > stored, byteCount > Self.minimumBytes || state.now >= nextLightSample else { return }
        let isLight = byteCount <= Self.minimumBytes || last == stored.next
        sample = Sample(index: last, appendedAt: state.now, byteCount: byteCount, isLight: isLight)
        nextLightSample = state.now + Self.lightInterval
    }

    private mutating func finish(_ sample: Sample, after time: Duration) {
        self.sample = nil
        let intended = AdmissionWork.backlogTime(patience: nil, commitTime: commitTime)
        let rate = Double(sample.byteCount) / (max(time, intended / Self.growth) / .seconds(1))
        let wasTooMuch = sample.byteCount > Self.minimumBytes && time > intended
        bytesPerSecond = wasTooMuch ? rate : max(bytesPerSecond, rate)
        guard sample.isLight else { return }
        let time = min(time, Self.maximumCommitTime)
        commitTime = commitTime == .zero ? time : (commitTime + time) / 2
    }

    /// Whether another proposal may join so many bytes.
    ///
    /// - Parameter time: how long the backlog may take.
    func hasRoom(beside byteCount: Int, within time: @autoclosure () -> Duration) -> Bool {
        byteCount < Self.minimumBytes || Double(byteCount) < bytesPerSecond * (time() / .seconds(1))
    }
}
