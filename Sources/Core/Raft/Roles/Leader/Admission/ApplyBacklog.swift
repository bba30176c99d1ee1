/// How many more commands a leader can apply soon. Pure.
///
/// An entry in the log cannot be taken back, so all that is appended beyond that delays every later caller, whether or not its
/// own still waits. The estimates here only make commands wait.
struct ApplyBacklog: Sendable {
    /// How much work may wait for the state machine, beyond what hides the time of a commit.
    static let workTime = Duration.milliseconds(100)
    /// A run takes about ``workTime``. One that takes this long shows that the price is out of date.
    static let stallTime = Duration.milliseconds(300)
    /// One command is committed while another is applied, however slow they are.
    private static let minimumCount = 2
    private static let maximumCommitTime = Duration.seconds(2)

    /// From an append until its commit.
    private(set) var commitTime = Duration.zero
    private var sample: (index: LogIndex, at: Instant)?
    /// The last applied entry, and since when the state machine has been at work on the next ones.
    private var progress: (index: LogIndex, since: Instant)?

    /// Call it at the end of each step, before new entries are ordered to be applied.
    mutating func note(_ state: borrowing NodeState) {
        if state.applyOrdered <= state.lastApplied || progress?.index != state.lastApplied {
            progress = (state.lastApplied, state.now)
        }
        guard state.room.price > .zero else { return }
        if let sample, state.commitIndex >= sample.index {
            commitTime = (commitTime + min(state.now - sample.at, Self.maximumCommitTime)) / 2
            self.sample = nil
        }
        if sample == nil, state.log.last.index > state.commitIndex { sample = (state.log.last.index, state.now) }
    }

    /// - Parameters:
    ///   - gatheredCount: the commands that are admitted, and not in the log yet.
    ///   - patience: that of the next caller. A hasty one needs a shorter backlog.
    func room(gatheredCount: Int, patience: @autoclosure () -> Duration?, _ state: borrowing NodeState) -> Int {
        let count = state.log.last.index.distance(above: state.lastApplied) + gatheredCount
        if let progress, progress.index == state.lastApplied, state.applyOrdered > state.lastApplied,
            state.now - progress.since > Self.stallTime
        {
            return Self.minimumCount - count
        }
        guard state.room.price > .zero else { return .max }
        let work = patience().map { min($0 / 3, Self.workTime) } ?? Self.workTime
        return max(Int((work + commitTime * 1.5) / state.room.price), Self.minimumCount) - count
    }
}
