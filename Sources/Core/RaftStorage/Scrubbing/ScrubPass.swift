internal import Raft

/// What is left of one pass over a directory, and whether it keeps up.
struct ScrubPass {
    let began: Instant
    /// Both are read from the last to the first.
    var snapshots: [SnapshotScan]
    var segments: [SegmentScan]
    /// The size of all files at the beginning.
    let byteCount: Int
    var readBytes = 0

    var isDone: Bool { snapshots.isEmpty && segments.isEmpty }

    func isBehind(at now: Instant, interval: Duration) -> Bool {
        let share = (now - began) / interval
        return !isDone && (share >= 1 || Double(readBytes) < share * Double(byteCount))
    }
}
