/// The number of commands that the state machine is given at once: about as many as it applies in a tenth of a second.
///
/// Callers get their results, and reads are served, between two runs. A run has a fixed cost (a transaction, a sync)
/// and a cost per command, and a shorter run reduces only the second. So the cost per command is estimated from runs of
/// different lengths: it is the part of a command's time that does not shrink as runs get longer (the intercept of a
/// least-squares line over 1 / length, in which recent runs count most). A state machine that syncs once per run
/// therefore still gets long runs.
struct ApplyPace {
    /// The intended duration of a run, in seconds.
    private static let runTime = 0.1
    private static let lowestPrice = 5e-6
    /// The maximum length of a run, however fast the state machine is: it may become slow.
    static let maximumCount = 4096

    /// The current maximum length of a run. The first value applies until a run has been measured.
    private(set) var limit = 64
    /// The time for one more command, in seconds.
    private var price = 0.0
    private var reportedPrice = 0.0
    private var weight = 0.0
    private var shares = 0.0
    private var times = 0.0
    private var shareSquares = 0.0
    private var products = 0.0

    /// Limits the next run. Later ones grow again.
    mutating func shorten(to count: Int) { limit = max(1, count) }

    /// Returns the time for one more command, if it has changed much since it was last returned. It is zero for commands that
    /// are applied faster than they can be replicated.
    mutating func takeNewPrice() -> Duration? {
        let new = price < Self.lowestPrice ? 0 : price
        guard abs(new - reportedPrice) > reportedPrice / 8 else { return nil }
        reportedPrice = new
        return .seconds(new)
    }

    /// Records how long a run took.
    ///
    /// - Parameter count: The number of commands in the run; above zero.
    mutating func note(count: Int, time: Duration) {
        let kept = 0.8
        let share = 1 / Double(count)
        let each = time / .seconds(1) * share
        weight = weight * kept + 1
        shares = shares * kept + share
        times = times * kept + each
        shareSquares = shareSquares * kept + share * share
        products = products * kept + share * each
        let (meanShare, meanTime) = (shares / weight, times / weight)
        let variance = shareSquares / weight - meanShare * meanShare
        // If all runs have the same length, the two costs cannot be told apart. The whole time then counts as cost per
        // command.
        let ofRun =
            variance > meanShare * meanShare / 100
            ? max(0, (products / weight - meanShare * meanTime) / variance) : 0
        price = max(0, meanTime - ofRun * meanShare)
        let wanted = price * Double(Self.maximumCount) > Self.runTime ? Int(Self.runTime / price) : Self.maximumCount
        limit = max(1, min(wanted, limit * 4))
    }
}
