/// Orders the revisions of a cluster's generations. A backup knows nothing of the generations after it, so the order comes
/// from the wall clock: a generation begins at the microseconds since 1970, and no cluster writes that fast for long.
package enum GenerationRevisions {
    /// A revision that is further ahead than this belongs to another generation. No member lags that far.
    package static let maximumLead: UInt64 = 1 << 30

    /// Whether a state with this difference between revisions and indexes has begun at the clock.
    static func followsClock(offset: UInt64) -> Bool { offset > 1 << 49 }

    /// Returns the revision with which a generation begins.
    ///
    /// - Parameters:
    ///   - known: the highest revision that is known of earlier generations.
    ///   - gap: what to skip if the clock is of no use.
    package static func first(after known: UInt64, microseconds: UInt64, gap: UInt64) -> UInt64 {
        let limit = StoreCommand.maximumRevision
        guard known < limit else { return known }
        return microseconds > known && microseconds < limit ? microseconds : known + min(gap, limit - known)
    }
}
