internal import DequeModule

/// The proposals that wait at a leader until its backlog has room. Pure.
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

    private struct Queue: Sendable {
        private(set) var held: Deque<Held> = []
        private(set) var byteCount = 0

        /// Returns false if the first one has waited for longer than this one may.
        mutating func add(_ proposal: Proposal, for stay: Duration?, now: Instant) -> Bool {
            if let stay, let first = held.first, now - first.since > stay { return false }
            held.append(Held(proposal: proposal, since: now, expiry: stay.map { now + $0 }))
            byteCount += proposal.byteCount
            return true
        }

        mutating func takeExpired(now: Instant) -> Proposal? {
            guard let first = held.first, first.proposal.call.isAbandoned || first.expiry.map({ $0 <= now }) == true
            else { return nil }
            return take()
        }

        /// - Parameter maximumCount: a batch with more commands is divided.
        mutating func take(maximumCount: Int = .max) -> Proposal? {
            guard let first = held.popFirst() else { return nil }
            var next = first.proposal
            if next.ends != nil, next.entryCount > maximumCount {
                let singles = next.split()
                held.prepend(
                    contentsOf: singles.dropFirst().map { Held(proposal: $0, since: first.since, expiry: first.expiry) }
                )
                next = singles[0]
            }
            byteCount -= next.byteCount
            return next
        }
    }

    /// How long a ``ProposalOptions/Turn/returnable`` one stays, beyond two commits. It bridges the time until its sender sends
    /// more.
    private static let returnTime = Duration.milliseconds(200)
    /// How far one queue may be ahead of the other, in commands.
    private static let maximumLead = 256

    private var ordinary = Queue()
    private var returnable = Queue()
    /// How many more ordinary commands were taken than returnable ones.
    private var lead = 0

    var byteCount: Int { ordinary.byteCount + returnable.byteCount }
    var isEmpty: Bool { ordinary.held.isEmpty && returnable.held.isEmpty }
    var hasOrdinary: Bool { !ordinary.held.isEmpty }
    var nextExpiry: Instant? { earliest(ordinary.held.first?.expiry, returnable.held.first?.expiry) }
    var oldest: Instant? { earliest(ordinary.held.first?.since, returnable.held.first?.since) }
    var nextPatience: Duration? { (isTurnOfReturnable ? returnable : ordinary).held.first?.proposal.patience }
    private var isTurnOfReturnable: Bool { ordinary.held.isEmpty || !returnable.held.isEmpty && lead > 0 }

    /// Returns false if those before it have waited for longer than its caller will.
    mutating func add(_ proposal: Proposal, commitTime: Duration, now: Instant) -> Bool {
        let finishingTime = AdmissionWork.workTime * 2.5 + commitTime * 3
        let stay = proposal.patience.map { max($0 / 3, $0 - finishingTime) }
        guard proposal.turn == .returnable else { return ordinary.add(proposal, for: stay, now: now) }
        let longest = Self.returnTime + commitTime * 2
        return returnable.add(proposal, for: min(stay ?? longest, longest), now: now)
    }

    /// Removes a proposal whose time is over, or whose caller has left.
    mutating func takeExpired(now: Instant) -> Proposal? {
        ordinary.takeExpired(now: now) ?? returnable.takeExpired(now: now)
    }

    /// Removes the proposal whose turn it is.
    ///
    /// - Parameter maximumCount: a batch with more commands is divided.
    mutating func takeNext(maximumCount: Int) -> Proposal? {
        let isReturnable = isTurnOfReturnable
        let next =
            isReturnable ? returnable.take(maximumCount: maximumCount) : ordinary.take(maximumCount: maximumCount)
        guard let next else { return nil }
        lead = min(max(lead + (isReturnable ? -1 : 1) * next.entryCount, -Self.maximumLead), Self.maximumLead)
        return next
    }

    mutating func takeOrdinary() -> Proposal? { ordinary.take() }

    mutating func takeAll() -> [PendingCall] {
        defer { self = HeldProposals() }
        return ordinary.held.map(\.proposal.call) + returnable.held.map(\.proposal.call)
    }
}
