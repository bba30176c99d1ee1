/// Whether a peer gets on with what its leader sends it. A voter with data that answers but stores nothing must not stop
/// the writes for ever; see ``DataCopies``.
struct Presence: Sendable {
    /// The last entry that the peer has acknowledged in this term. Unlike `matchIndex` it outlasts a stream, so that a
    /// repeated acknowledgement is no progress.
    private(set) var storedIndex: LogIndex = 0
    /// The most that it has received of a snapshot.
    private var snapshot: (id: SnapshotID, offset: UInt64)?
    /// When it last stored something new, had nothing to store, or was silent.
    private(set) var advancedAt: Instant
    /// When it was last seen to be late with entries.
    var stalledAt: Instant?
    /// Since when its writes have taken seconds, while the leader's have not.
    private(set) var slowSince: Instant?
    /// When it last had a fault that the leader lacked.
    var worseAt: Instant?
    /// Since when it should rather lead; see ``LeaderRanking``.
    var outranksSince: Instant?
    var link = LinkRecord()
    /// Since when it has been of no use as a voter, without being steady for long in between.
    var failingSince: Instant?
    /// Since when it has not been known to reach a majority of the voters.
    var cutOffSince: Instant?

    init(now: Instant) { advancedAt = now }

    mutating func stored(through index: LogIndex, now: Instant) {
        if index > storedIndex { (storedIndex, advancedAt) = (index, now) }
    }

    mutating func received(_ id: SnapshotID, through offset: UInt64, now: Instant) {
        if let snapshot, snapshot.id == id, snapshot.offset >= offset { return }
        (snapshot, advancedAt) = ((id, offset), now)
    }

    /// Compares the time that the peer reports for a write to its own disk with the leader's. If both are slow, a commit
    /// without the peer would be no faster.
    mutating func noteWriteTime(_ time: Duration, ofLeader own: Duration, now: Instant) {
        let isSlow = time >= .seconds(2) && own < .seconds(1)
        slowSince = isSlow ? slowSince ?? now : nil
    }

    /// Starts the wait for progress again. A peer that was silent may have lost a part of its snapshot.
    mutating func restart(now: Instant) { (snapshot, advancedAt) = (nil, now) }
}
