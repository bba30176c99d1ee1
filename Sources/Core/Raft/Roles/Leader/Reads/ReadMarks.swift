/// What a peer has confirmed for reads, and what the leader can prove to it for reads of bounded age.
struct ReadMarks: Sendable {
    /// The latest read round that the peer has confirmed.
    private(set) var confirmedRound: UInt64 = 0
    /// The peer's latest mark, and the one that was the latest when the current evidence round began. A mark is an
    /// opaque token for a moment on the peer's clock; see ``Freshness``.
    private var mark: UInt64 = 0
    private var evidenceMark: UInt64 = 0
    /// The mark and the commit index from the beginning of the last evidence round that a quorum has confirmed; see
    /// ``HeartbeatRequest/freshMark``.
    private(set) var fresh: (mark: UInt64, index: LogIndex) = (0, 0)

    mutating func confirm(round: UInt64) { confirmedRound = max(confirmedRound, round) }
    mutating func note(mark: UInt64) { self.mark = mark }
    mutating func beginEvidence() { evidenceMark = mark }
    mutating func showEvidence(_ index: LogIndex) { if evidenceMark != 0 { fresh = (evidenceMark, index) } }
}
