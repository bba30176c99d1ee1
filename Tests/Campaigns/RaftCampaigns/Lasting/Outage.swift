/// A series of observations of which most are bad. A short recovery does not end it, but a long one does.
struct Outage {
    /// When it began, or nil if there is none.
    private(set) var since: Duration?
    /// The bad observations that no good ones have made up for.
    private var debt = 0
    /// So many good observations in a row end any outage.
    private let recoveryCount: Int

    init(recoveryCount: Int) { self.recoveryCount = recoveryCount }

    mutating func note(isBad: Bool, at now: Duration) {
        debt = isBad ? min(debt + 1, recoveryCount) : max(debt - 1, 0)
        since = debt == 0 ? nil : since ?? now
    }

    /// Counts the time of an outage that goes on from now.
    mutating func restart(at now: Duration) { if since != nil { since = now } }
}
