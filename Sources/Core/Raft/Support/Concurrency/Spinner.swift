internal import RaftPlatform
internal import Synchronization

/// Decides whether a thread that has run out of work polls for a moment before it sleeps.
///
/// Waking a thread takes as long as a whole write in memory. Polling avoids that, but only wastes a processor when work
/// comes later. So each miss doubles the number of waits without polling, and an idle thread almost never polls.
struct Spinner: Sendable {
    /// The longest poll.
    static let nanoseconds = 50_000
    static let maximumSkipCount = 1024

    /// How many waits to skip after the latest miss.
    private var penalty = 0
    private var skipCount = 0

    /// Whether to poll in this wait. If so, report the result with ``note(found:)``.
    mutating func shouldPoll() -> Bool {
        guard skipCount > 0 else { return true }
        skipCount -= 1
        return false
    }

    mutating func note(found: Bool) {
        penalty = found ? penalty / 2 : min(2 * penalty + 2, Self.maximumSkipCount)
        skipCount = found ? 0 : penalty
    }

    /// Polls until `flag` is true, or the time is over. Returns the flag.
    static func poll(_ flag: borrowing Atomic<Bool>) -> Bool {
        let end = monotonicNanoseconds() + nanoseconds
        while !flag.load(ordering: .relaxed) {
            guard monotonicNanoseconds() < end else { return false }
            for _ in 0..<4 { raft_pause() }
        }
        return true
    }
}

/// The time for decisions about threads. Nothing in a node may depend on it: use ``Loop/now``.
func monotonicNanoseconds() -> Int { Int(raft_awake_clock()) }
