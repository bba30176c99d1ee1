/// Keeps optional work from being tried at every opportunity on a full disk.
///
/// A failed attempt is expensive: its transaction is aborted, and the ``LocationJournal`` is replayed. It counts
/// opportunities, because the state has no clock.
struct WorkBackoff {
    /// On an idle node, these take about half a minute.
    static let skippedCount = 64

    private var leftCount = 0

    /// Counts one opportunity, and returns whether to use it.
    mutating func allowsAttempt() -> Bool {
        guard leftCount > 0 else { return true }
        leftCount -= 1
        return false
    }

    mutating func noteFailure() { leftCount = Self.skippedCount }
}
