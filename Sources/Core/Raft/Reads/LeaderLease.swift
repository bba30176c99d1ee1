internal import DequeModule

/// A leader's lease, during which it may serve reads without asking other nodes. After a quorum of voters, including
/// this node, has answered a round of heartbeats, these voters elect nobody else for a while (dissertation §6.4.1).
///
/// The lease starts when the round *began*. Each voter starts its own period later, when it received the heartbeat. The
/// lease is shortened by the maximum clock drift, because this clock may be slow and the voters' clocks fast.
///
/// A voter also refuses to vote for that period after its own start. The leader gives up its lease before it transfers
/// the leadership.
struct LeaderLease: Sendable {
    /// The beginning of the last confirmed round, and the configuration whose quorum confirmed it.
    private var held: (since: Instant, configuration: LogID)?
    /// Rounds that began before this moment do not count, because the node was not running for a while.
    private var floor: Instant = .zero
    /// Whether the lease has ended for the rest of this term. A chosen successor was told to campaign, and voters do
    /// not refuse it.
    private(set) var isOver = false

    mutating func renew(since: Instant, by configuration: LogID) {
        if let held, held.configuration == configuration, held.since >= since { return }
        held = (since, configuration)
    }

    /// Ends the current lease after a pause of the node, which may have lasted longer than its clock says.
    mutating func interrupt(at now: Instant) { floor = now }

    /// Ends the lease for the rest of this term.
    mutating func end() { isOver = true }

    /// Returns the end of the lease. Nil if the configuration in force allows no leases, is not committed, or is not
    /// the one by which the lease was renewed.
    func expiry(_ state: borrowing NodeState) -> Instant? {
        guard let window = state.membership.current?.leaseWindow, state.isConfigurationCommitted, let held,
            held.configuration == state.membership.currentID, held.since >= floor
        else { return nil }
        if isOver { return nil }
        return held.since + state.settings.leaseLength(of: window)
    }
}

/// When the most recent rounds of heartbeats of a term began.
struct RoundTimes: Sendable {
    struct Beginning: Sendable {
        let round: UInt64
        let at: Instant
        /// The commit index at that time, or nil if the leader did not know it yet.
        let commitIndex: LogIndex?
        /// The last entry that the leader had applied at that time.
        var lastApplied: LogIndex = 0
    }
    private static let maximumCount = 256
    private var beginnings: Deque<Beginning> = []

    /// - Parameter spacing: The minimum distance between two entries. A round that begins sooner is not recorded, and
    ///   counts as having begun with the previous one. That is earlier, so it is safe.
    mutating func note(_ beginning: Beginning, spacing: Duration) {
        if let last = beginnings.last, beginning.at - last.at < spacing { return }
        if beginnings.count == Self.maximumCount { beginnings.removeFirst() }
        beginnings.append(beginning)
    }

    /// The entry that was committed at this time or a little earlier; nil if the rounds do not go back so far.
    func commitIndex(at moment: Instant) -> LogIndex? { beginnings.last { $0.at <= moment }?.commitIndex }

    /// The entry that was applied at this time or a little earlier, or else at the oldest round; nil if there is none.
    func lastApplied(at moment: Instant) -> LogIndex? {
        (beginnings.last { $0.at <= moment } ?? beginnings.first)?.lastApplied
    }

    /// Returns the newest recorded round that is not after `round`. It did not begin later than `round` did.
    func latest(through round: UInt64) -> Beginning? { beginnings.last { $0.round <= round } }
}

extension Configuration {
    /// Returns how long a lease lasts on the leader's clock if voters keep it for `window` on theirs. Assumes that both
    /// clocks drift by the maximum in the worst directions.
    func leaseLength(of window: Duration) -> Duration {
        let million = 1_000_000
        return window / (million + maximumClockDrift) * (million - maximumClockDrift)
    }

    /// Returns the longest time on this node's clock that is certainly not longer than `duration` in real time.
    func certainlyWithin(_ duration: Duration) -> Duration {
        duration - (duration / 1_000_000 * maximumClockDrift + .nanoseconds(maximumClockDrift > 0 ? 1 : 0))
    }
}
