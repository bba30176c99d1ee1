/// How many more commands a leader can apply soon. Pure.
///
/// An entry in the log cannot be taken back, so all that is appended beyond that delays every later caller, whether or not its
/// own still waits. The estimates here only make commands wait.
struct ApplyBacklog: Sendable {
    /// A run takes about ``AdmissionWork/workTime``. One that takes this long shows that the price is out of date.
    private static let stallTime = Duration.milliseconds(300)
    /// The next commands may cost far more than the last ones. So a burst begins with this many, and the backlog grows only as
    /// they are applied.
    static let firstCount = 256
    private static let growth = 4
    /// One command is committed while another is applied, however slow they are.
    private static let minimumCount = 2

    /// The last applied entry, and since when the state machine has been at work on the next ones.
    private var progress: (index: LogIndex, since: Instant)?
    /// The time in which applied entries are counted, and the last one before it.
    private var period: (after: LogIndex, end: Instant) = (0, .zero)
    private var countOfLastPeriod = 0

    /// Call it at the end of each step, before new entries are ordered to be applied.
    mutating func note(commitTime: Duration, _ state: borrowing NodeState) {
        if state.applyOrdered <= state.lastApplied || progress?.index != state.lastApplied {
            progress = (state.lastApplied, state.now)
        }
        guard state.now >= period.end else { return }
        let length = AdmissionWork.backlogTime(patience: nil, commitTime: commitTime)
        countOfLastPeriod = state.now < period.end + length ? state.lastApplied.distance(above: period.after) : 0
        period = (state.lastApplied, state.now + length)
    }

    /// - Parameters:
    ///   - gatheredCount: the commands that are admitted, and not in the log yet.
    ///   - time: how long the backlog may take.
    func room(gatheredCount: Int, within time: @autoclosure () -> Duration, _ state: borrowing NodeState) -> Int {
        let count = state.log.last.index.distance(above: state.lastApplied) + gatheredCount
        if let progress, progress.index == state.lastApplied, state.applyOrdered > state.lastApplied,
            state.now - progress.since > Self.stallTime
        {
            return Self.minimumCount - count
        }
        let recentCount = max(countOfLastPeriod, state.lastApplied.distance(above: period.after))
        let provenCount = max(Self.firstCount, min(recentCount, .max / Self.growth) * Self.growth)
        guard state.room.price > .zero else { return provenCount - count }
        return max(min(Int(time() / state.room.price), provenCount), Self.minimumCount) - count
    }
}
