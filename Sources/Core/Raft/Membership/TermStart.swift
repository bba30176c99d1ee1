/// Where the log stood when a leader was elected without the word of every member, perhaps by old copies.
///
/// A snapshot names only its last entry. Its configuration has these records, by which a member that returns can tell that the
/// snapshot lacks its committed entries.
struct TermStart: Hashable, Sendable {
    /// The newest ones are kept.
    static let maximumCount = 15

    let term: Term
    /// The last entry of the earlier terms.
    let after: LogIndex

    /// Whether a log with this start cannot have the entry.
    func excludes(_ entry: LogID) -> Bool { entry.index > after && entry.term < term }
}

extension NodeState {
    /// The start of this new leader's term; nil if it needs no record.
    var doubtfulTermStart: TermStart? {
        guard survey.isIncomplete(self), membership.current?.policy.version ?? .first >= .termStarts else { return nil }
        return TermStart(term: currentTerm, after: log.last.index)
    }
}
