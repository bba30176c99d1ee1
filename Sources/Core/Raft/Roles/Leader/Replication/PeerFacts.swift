/// What a peer has told its leader about itself.
struct PeerFacts: Sendable {
    /// The incarnation of the peer that the latest stream connected to; nil if unknown.
    private(set) var incarnation: Incarnation?
    /// The zone that the peer says it is in; nil if it has nothing to record.
    var zone: String?
    /// The same, if the peer's setting has changed; see ``ZoneSetting``.
    var changedZone: String?
    /// Whether the peer has answered a heartbeat on the latest stream. Until then, these facts may be of its earlier run.
    var hasAnsweredHeartbeat = false
    /// What the peer can read and apply; nil while it cannot be reached, or if its transport does not report that.
    var versions: SupportedVersions?
    /// Whether the peer cannot read this cluster's entries, so that it gets none.
    var isIncompatible = false
    /// Whether the peer's log has no room for more entries; nil until it has reported that in this term.
    var isFull: Bool?
    /// The incarnation that has asked to rejoin in the peer's place, until another one answers.
    var successor: Incarnation?
    /// The peer's question whether it may give up its damaged data, and the entry that was appended for it.
    var question: (token: UInt64, proof: LogIndex)?
    /// See ``HeartbeatReply/neededState``.
    var neededState: LogIndex?
    /// See ``HeartbeatReply``.
    var state = StateReport()
    var isTrapped = false
    var isBacklogged = false
    var missingPeers: [NodeID]?
    var roundTrips = QuorumDistances.Report()
    var declinesLeadership = false
    var failedLinkCount = 0
    var writeTime = Duration.zero
    var pauseMilliseconds: UInt16 = 0
    var capacity: UInt64 = 0

    /// Whether the peer would refuse commands if it led.
    var refusesCommands: Bool { isFull == true || isTrapped }

    /// A member of 0.8.0 names no difference.
    var isClosed: Bool { state.difference != nil || neededState != nil }

    mutating func streamStarted(_ incarnation: Incarnation, _ versions: SupportedVersions?) {
        if incarnation.rawValue != 0 { self.incarnation = incarnation }
        if successor != incarnation { successor = nil }
        self.versions = versions
        hasAnsweredHeartbeat = false
        question = nil
        missingPeers = nil
        roundTrips = [:]
    }
}
