/// How far a peer's state machine is, by its heartbeat replies on the current stream.
///
/// A report is judged when it arrives, so the writes since then do not count against the peer.
struct AppliedProgress: Sendable {
    private(set) var hasReported = false
    /// Nil for a witness, which needs no state.
    private(set) var lastApplied: LogIndex?
    /// The entry that the peer should have applied at its latest report.
    private var dueIndex: LogIndex = 0

    var isBehind: Bool { !hasApplied(through: dueIndex) }

    /// True also if the peer does not report what it has applied.
    func hasApplied(through index: LogIndex) -> Bool { lastApplied.map { $0 >= index } ?? true }

    mutating func reported(_ index: LogIndex?, due: LogIndex) {
        hasReported = true
        // Replies may overtake each other.
        lastApplied = index.map { max($0, lastApplied ?? 0) }
        dueIndex = max(dueIndex, due)
    }

    /// A peer acknowledges a snapshot when it has stored it. Restoring it may take long, however few entries it covers.
    mutating func storedSnapshot(through index: LogIndex) { dueIndex = max(dueIndex, index) }
}
