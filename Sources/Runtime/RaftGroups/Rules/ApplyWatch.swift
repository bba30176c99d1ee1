internal import Raft

/// Measures for how long a state machine has applied nothing, although committed entries wait.
struct ApplyWatch {
    private var applied = LogIndex.zero
    private var since: Int

    init(beat: Int) { since = beat }

    /// Returns the number of beats without progress; nil if there is progress, or none is expected.
    mutating func note(applied index: LogIndex, expectsProgress: Bool, beat: Int) -> Int? {
        if expectsProgress, index == applied { return beat - since }
        applied = index
        since = beat
        return nil
    }
}
