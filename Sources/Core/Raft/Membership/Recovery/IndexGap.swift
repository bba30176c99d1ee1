/// The gap in log indexes between an old cluster and a new one that begins with its state (``RecoveryPlan``,
/// ``RestorePlan``).
///
/// Sessions, revisions, leases and fencing tokens are identified by entry indexes for ever. Clients of the old cluster
/// may still hold some that only its lost members knew, or that were created after the backup. In the new cluster such
/// an index must not identify anything, rather than something else.
package enum IndexGap {
    /// Whether a log with this index has been through a restore or a recovery.
    package static func isBefore(_ index: LogIndex) -> Bool { index.rawValue > minimum }

    /// More entries than the old cluster can have written after the last known one: 35,000 per second for a year.
    static let minimum: UInt64 = 1 << 40

    /// Sets a restore that supersedes apart from the same one that does not. Only indexes tell their encrypted backups apart.
    static let ofSuccessor: UInt64 = minimum / 4

    /// Returns the number of indexes to skip. It depends on the cluster generation id, so that two clusters that begin
    /// with the same state, such as two recoveries of one member, have different gaps. Even after a thousand recoveries
    /// in a row, indexes stay below 2^53, up to which JSON readers are exact.
    ///
    /// - Parameter mark: The generation id of the new cluster, or a checksum of its origin.
    static func length(_ mark: UInt64) -> UInt64 { minimum + mark % (minimum << 2) }

    /// Returns the gap of a restore. Each of the first hundred attempts with one backup begins above the one before.
    /// Higher numbers, such as dates, would use up the indexes that way, so they only give different gaps.
    static func length(_ mark: UInt64, attempt: UInt64) -> UInt64 {
        guard (1...100).contains(attempt) else { return length(mark ^ (attempt &* 0x9E37_79B9_7F4A_7C15)) }
        return length(mark) + (attempt - 1) * minimum
    }

    /// Returns the first entry of the new log, or nil if there is no higher term or no room for the index.
    static func entry(behind last: LogID, term: Term, gap: UInt64) -> LogID? {
        guard term.rawValue < .max - 1, gap < .max >> 1, last.index.rawValue < .max >> 1 else { return nil }
        return LogID(term: term.next, index: LogIndex(last.index.rawValue + gap + 1))
    }
}
