internal import DequeModule

/// The proposals that wait at a leader until its ``ApplyBacklog`` has room. Pure.
///
/// Those that can wait at their senders have a queue of their own, and the two queues take turns. A proposal is given back for
/// the time that it has waited, never for an estimate, and early enough for its caller to learn that nothing has happened.
struct HeldProposals: Sendable {
    private struct Held: Sendable {
        let proposal: Proposal
        let since: Instant
        /// When it is given back; nil for never.
        let expiry: Instant?
    }

    /// How long a ``ProposalOptions/Turn/returnable`` one stays. It bridges the time until its sender sends more.
    static let returnTime = Duration.milliseconds(200)
    /// How far one queue may be ahead of the other, in commands.
    private static let maximumLead = 256

    private var ordinary: Deque<Held> = []
    private var returnable: Deque<Held> = []
    /// How many more ordinary commands were taken than returnable ones.
    private var lead = 0
    private(set) var byteCount = 0

    var isEmpty: Bool { ordinary.isEmpty && returnable.isEmpty }
    var hasOrdinary: Bool { !ordinary.isEmpty }
    var nextExpiry: Instant? { earliest(ordinary.first?.expiry, returnable.first?.expiry) }
    var oldest: Instant? { earliest(ordinary.first?.since, returnable.first?.since) }
    var nextPatience: Duration? { (isTurnOfReturnable ? returnable.first : ordinary.first)?.proposal.patience }
    private var isTurnOfReturnable: Bool { ordinary.isEmpty || !returnable.isEmpty && lead > 0 }

    /// Returns false if those before it have waited for longer than its caller will.
    ///
    /// - Parameter finishingTime: how long an admitted command takes.
    mutating func add(_ proposal: Proposal, finishingTime: Duration, now: Instant) -> Bool {
        let isReturnable = proposal.turn == .returnable
        var stay = proposal.patience.map { max($0 / 3, $0 - finishingTime) }
        if isReturnable { stay = min(stay ?? Self.returnTime, Self.returnTime) }
        if let stay, let first = isReturnable ? returnable.first : ordinary.first, now - first.since > stay {
            return false
        }
        let held = Held(proposal: proposal, since: now, expiry: stay.map { now + $0 })
        if isReturnable { returnable.append(held) } else { ordinary.append(held) }
        byteCount += proposal.byteCount
        return true
    }

    /// Removes a proposal whose time is over, or whose caller has left.
    mutating func takeExpired(now: Instant) -> Proposal? {
        func isOver(_ held: Held?) -> Bool {
            held.map { $0.proposal.isAbandoned || $0.expiry.map { $0 <= now } == true } ?? false
        }
        if isOver(ordinary.first) { return taken(ordinary.removeFirst()).proposal }
        return isOver(returnable.first) ? taken(returnable.removeFirst()).proposal : nil
    }

    /// Removes the proposal whose turn it is.
    ///
    /// - Parameter maximumCount: a batch with more commands is divided.
    mutating func takeNext(maximumCount: Int) -> Proposal? {
        let isReturnable = isTurnOfReturnable
        guard let first = isReturnable ? returnable.popFirst() : ordinary.popFirst() else { return nil }
        var next = taken(first).proposal
        if next.ends != nil, next.entryCount > maximumCount {
            let singles = next.split()
            let rest = singles.dropFirst().map { Held(proposal: $0, since: first.since, expiry: first.expiry) }
            if isReturnable { returnable.prepend(contentsOf: rest) } else { ordinary.prepend(contentsOf: rest) }
            byteCount += rest.reduce(0) { $0 + $1.proposal.byteCount }
            next = singles[0]
        }
        lead = min(max(lead + (isReturnable ? -1 : 1) * next.entryCount, -Self.maximumLead), Self.maximumLead)
        return next
    }

    mutating func takeOrdinary() -> Proposal? { ordinary.popFirst().map { taken($0).proposal } }

    mutating func takeAll() -> [PendingCall] {
        defer { self = HeldProposals() }
        return ordinary.map(\.proposal.call) + returnable.map(\.proposal.call)
    }

    private mutating func taken(_ held: Held) -> Held {
        byteCount -= held.proposal.byteCount
        return held
    }
}
