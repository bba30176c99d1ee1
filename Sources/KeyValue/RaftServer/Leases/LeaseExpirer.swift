internal import Raft
internal import RaftKeyValue

/// Decides when leases expire, by the leader's clock. Pure: the caller passes the time.
///
/// A lease never expires earlier than its time after it was granted or last kept alive, if the clock runs too fast by
/// at most the configured drift. A new leader does not know when leases were last kept alive, so it restarts the time
/// of every lease, less what ``LeadershipClock`` or a ``LeaseCheckpoint`` knows to have passed.
/// A lease that the leader sees for the first time also
/// starts then, which is later than it was granted, so it never expires too early.
struct LeaseExpiryRules {
    private struct Course {
        var deadline: Duration
        /// When the end of the lease was proposed. Since then it cannot be kept alive.
        var endsSince: Duration?
        /// Whether a keep-alive is in the log of this term.
        var isLogged = false
    }
    /// The maximum clock drift in parts per million.
    let maximumClockDrift: Int
    var clock = LeadershipClock()
    private var term: UInt64?
    private var courses: [UInt64: Course] = [:]
    /// The leases are checked in passes, page by page. This is the first id of the next page; 0 between two passes.
    private(set) var nextID: UInt64 = 0
    /// The ids of the courses, to remove those of ended leases: the sorted ones that this pass has not reached, the ones
    /// that it has seen, and the ones that began with a keep-alive.
    private var unreached: ArraySlice<UInt64> = []
    private var seen: [UInt64] = []
    private var unseen: [UInt64] = []
    private var pace = CheckpointPace()
    /// Whether this pass writes checkpoints.
    private var isCheckpointing = false
    /// If the lease still exists after this time, its end is proposed again.
    static let retryInterval = Duration.seconds(5)

    init(maximumClockDrift: Int) { self.maximumClockDrift = maximumClockDrift }

    private func stretched(_ milliseconds: UInt64) -> Duration {
        let bounded = Int64(clamping: min(milliseconds, UInt64(KeyValueLimits.leaseMilliseconds.upperBound)))
        return .microseconds(bounded * 1000 + bounded * Int64(maximumClockDrift) / 1000)
    }

    private func inherited(_ milliseconds: UInt64, now: Duration, renewed: UInt64, idle: UInt64) -> Course {
        Course(deadline: now + stretched(milliseconds) - max(clock.idleTime(after: renewed), .milliseconds(idle)))
    }

    /// Sets the term in which this node leads, or nil. A change discards all deadlines.
    mutating func lead(_ term: UInt64?) {
        guard term != self.term else { return }
        pace = CheckpointPace()
        (nextID, unreached, seen, unseen) = (0, [], [], [])
        self.term = term
        courses = [:]
    }

    /// - Parameters:
    ///   - leases: the existing leases from ``nextID`` on, sorted by id.
    ///   - hasMore: whether others may follow the last one.
    ///   - renewed: returns the term of the last entry for the lease at a position.
    ///   - idle: returns the milliseconds of its last checkpoint.
    /// - Returns: the leases whose end must be proposed, in the given order.
    mutating func ending(
        _ leases: [(id: UInt64, milliseconds: UInt64)], hasMore: Bool = false, now: Duration,
        renewed: (Int) -> UInt64 = { _ in .max }, idle: (Int) -> UInt64 = { _ in 0 }
    ) -> [UInt64] {
        guard term != nil else { return [] }
        if nextID == 0 {
            unreached = (unseen.isEmpty ? seen : (seen + unseen).sorted())[...]
            (seen, unseen) = ([], [])
            isCheckpointing = pace.isDue(now: now, leaseCount: courses.count)
        }
        var ending: [UInt64] = []
        for (position, (id, milliseconds)) in leases.enumerated() {
            while let earlier = unreached.first, earlier <= id {
                if earlier < id { courses[earlier] = nil }
                unreached = unreached.dropFirst()
            }
            var course =
                courses[id]
                ?? inherited(milliseconds, now: now, renewed: renewed(position), idle: idle(position))
            if course.deadline <= now, course.endsSince.map({ now - $0 >= Self.retryInterval }) ?? true {
                course.endsSince = now
                ending.append(id)
            }
            courses[id] = course
            seen.append(id)
        }
        // After the highest possible id, the next one is 0, too.
        nextID = hasMore ? (leases.last?.id ?? .max) &+ 1 : 0
        if nextID == 0 { for id in unreached { courses[id] = nil } }
        return ending
    }

    /// Returns the idle milliseconds to write for the page that was just checked. A lease with an entry in this term gets
    /// none: its next keep-alive writes no entry that would take them back.
    func checkpoint(
        _ leases: [(id: UInt64, milliseconds: UInt64)], now: Duration, renewed: (Int) -> UInt64
    ) -> [UInt64: UInt64] {
        guard let term, isCheckpointing else { return [:] }
        var times: [UInt64: UInt64] = [:]
        for (position, (id, milliseconds)) in leases.enumerated() where renewed(position) < term {
            guard let course = courses[id], course.endsSince == nil else { continue }
            times[id] = UInt64(max(.zero, stretched(milliseconds) - (course.deadline - now)) / .milliseconds(1))
        }
        return times
    }

    /// Restarts the time of a lease, unless the node no longer leads in `term` or the end of the lease has been
    /// proposed.
    ///
    /// - Parameters:
    ///   - term: the term in which the node led before and after it checked that the lease exists.
    ///   - now: a time no later than that check.
    mutating func keepAlive(_ id: UInt64, milliseconds: UInt64, in term: UInt64, now: Duration) -> KeepAlive {
        guard term == self.term else { return .notLeading }
        guard courses[id]?.endsSince == nil else { return .ending }
        let course = Course(deadline: now + stretched(milliseconds), isLogged: isLogged(id))
        if courses.updateValue(course, forKey: id) == nil { unseen.append(id) }
        return .kept
    }

    /// Whether a keep-alive of the lease is in the log of this term.
    func isLogged(_ id: UInt64) -> Bool { courses[id]?.isLogged == true }

    mutating func noteLogged(_ id: UInt64, in term: UInt64) { if term == self.term { courses[id]?.isLogged = true } }

    /// Returns how much of a lease's time is left at least, in milliseconds; nil if the node does not lead in `term`.
    ///
    /// - Parameters:
    ///   - term: as in ``keepAlive(_:milliseconds:in:now:)``.
    ///   - renewed: the term of the last entry for the lease.
    ///   - idle: the milliseconds of its last checkpoint.
    mutating func left(
        _ id: UInt64, milliseconds: UInt64, in term: UInt64, now: Duration, renewed: UInt64 = .max, idle: UInt64 = 0
    ) -> UInt64? {
        guard term == self.term else { return nil }
        // If the leader has not seen the lease yet, its time begins now.
        let course = courses[id] ?? inherited(milliseconds, now: now, renewed: renewed, idle: idle)
        if courses.updateValue(course, forKey: id) == nil { unseen.append(id) }
        guard course.endsSince == nil, course.deadline > now else { return 0 }
        // The deadline includes the drift of the clock.
        return min(milliseconds, UInt64((course.deadline - now) / .milliseconds(1)))
    }

    enum KeepAlive: Hashable {
        case kept
        case ending
        case notLeading
    }
}

/// Ends expired leases while this node leads.
final class LeaseExpirer: Sendable {
    static let tick = Duration.milliseconds(500)
    /// The number of leases that one read checks. Commands are applied between two reads.
    static let pageCount = 2048

    private let node: RaftNode<KeyValueMachine>
    private let published: PublishedState
    private let rules: Locked<LeaseExpiryRules>
    /// An early entry of the last term in which this node has led.
    private let ownEntry = Locked(LogID.zero)
    private let now: @Sendable () -> Duration

    /// - Parameter now: returns the time since a fixed point.
    init(
        node: RaftNode<KeyValueMachine>, _ published: PublishedState, _ rules: LeaseExpiryRules,
        now: @escaping @Sendable () -> Duration
    ) {
        self.node = node
        self.published = published
        self.now = now
        self.rules = Locked(rules)
    }

    /// The term in which this node leads.
    private var term: Term? {
        let status = node.status
        return status.role == .leader ? status.currentTerm : nil
    }

    /// Proposes the end of expired leases. Call it every ``tick``.
    func check() {
        let (term, status, now) = (term, node.status, now())
        // A leader of 0.8.0 that is held at a lower version logs no renewals.
        let isCounted = status.leader != nil && status.applicationVersion >= KeyValueCommand.versionOfRenewals
        rules.withLock { rules in
            rules.clock.see(leaderOf: isCounted ? status.currentTerm.rawValue : nil, now: now)
            rules.lead(term?.rawValue)
        }
        if let term, hasAppliedEarlierTerms(status, leading: term) { checkPage(in: term) }
    }

    /// Until then, the renewal of a lease may be missing from the state.
    private func hasAppliedEarlierTerms(_ status: NodeStatus, leading term: Term) -> Bool {
        guard status.last.term == term else { return false }
        return ownEntry.withLock { own in
            if own.term != term { own = status.last }
            return status.lastApplied >= own.index
        }
    }

    private func checkPage(in term: Term) {
        let first = rules.withLock { $0.nextID }
        node.read(.local) { machine in
            let (leases, idle) = try machine.reader().leasePage(from: first, limit: Self.pageCount)
            return (
                leases, leases.map { machine.renewals.term(of: $0.id).rawValue }, idle, machine.lastApplied?.index ?? 0
            )
        } completion: { [self] result in
            guard case .success(.success(let (leases, terms, idle, index))) = result, self.term == term else { return }
            let (ending, times, continues) = rules.withLock { rules -> ([UInt64], [UInt64: UInt64], Bool) in
                // A pass that takes longer than a tick is continued by only one of the two.
                guard rules.nextID == first else { return ([], [:], false) }
                let ending = rules.ending(
                    leases, hasMore: leases.count == Self.pageCount, now: now(), renewed: { terms[$0] },
                    idle: { idle[$0] })
                return (ending, rules.checkpoint(leases, now: now()) { terms[$0] }, rules.nextID != 0)
            }
            if !times.isEmpty {
                let command = KeyValueCommand(.checkpointLeases(LeaseCheckpoint(at: index, idleMilliseconds: times)))
                node.proposeOwn(command, published, options: ProposalOptions(term: term))
            }
            // Only in this term: a new leader restarts the time of all leases.
            for id in ending {
                node.proposeOwn(.revoke(lease: id), published, options: ProposalOptions(term: term))
            }
            if continues { checkPage(in: term) }
        }
    }

    /// Restarts the time of a lease. The result is the lease's time in milliseconds, or nil if the lease has ended.
    func keepAlive(
        _ id: UInt64, for user: String, within timeout: Duration? = nil,
        _ completion: @escaping @Sendable (Result<UInt64?, RaftError>) -> Void
    ) {
        let begun = now()
        asLeader(within: timeout) { [self] (result: Result<Kept?, RaftError>) in
            guard case .success(let kept?) = result, let term = kept.unloggedTerm else {
                return completion(result.map { $0?.milliseconds })
            }
            logRenewal(of: id, in: term, within: timeout) { completion($0.map { kept.milliseconds }) }
        } _: { machine in
            let state = try machine.reader()
            try state.check(lease: id, state.policy.rights(of: user), writes: true)
            return try state.leaseMilliseconds(id)
        } _: { rules, milliseconds, term in
            switch rules.keepAlive(id, milliseconds: milliseconds, in: term, now: begun) {
            case .kept: .success(Kept(milliseconds: milliseconds, unloggedTerm: rules.isLogged(id) ? nil : Term(term)))
            case .ending: .success(nil)
            case .notLeading: .failure(Self.stoppedLeading(in: term))
            }
        }
    }

    private struct Kept {
        let milliseconds: UInt64
        /// The leader's term, if its log has no keep-alive of the lease yet.
        let unloggedTerm: Term?
    }

    /// Writes the entry that later leaders rely on; see ``LeadershipClock``.
    private func logRenewal(
        of id: UInt64, in term: Term, within timeout: Duration?,
        _ completion: @escaping @Sendable (Result<Void, RaftError>) -> Void
    ) {
        let options = ProposalOptions(timeout: timeout ?? .seconds(5), term: term)
        node.proposeOwn(.renewal(of: id), published, options: options) { [self] result in
            guard case .failure(let error) = result else {
                rules.withLock { $0.noteLogged(id, in: term.rawValue) }
                return completion(.success(()))
            }
            // A keep-alive may be repeated whatever has become of its entry.
            let hasMoved = [.outcomeUnknown, .leaderChanged].contains(error.code)
            completion(.failure(RaftError(hasMoved ? .notLeader : error.code, error.message, leader: error.leader)))
        }
    }

    /// Returns how long a lease lasts, without its keys; nil if it does not exist.
    func status(
        of id: UInt64, for user: String, within timeout: Duration? = nil,
        _ completion: @escaping @Sendable (Result<LeaseStatus?, RaftError>) -> Void
    ) {
        asLeader(within: timeout, completion) { machine in
            let state = try machine.reader()
            try state.check(lease: id, state.policy.rights(of: user), writes: false)
            return try state.leaseMilliseconds(id).map {
                ($0, machine.renewals.term(of: id).rawValue, try state.leaseIdleMilliseconds(id))
            }
        } _: { [now] rules, found, term in
            let (milliseconds, renewed, idle) = found
            guard
                let left = rules.left(
                    id, milliseconds: milliseconds, in: term, now: now(), renewed: renewed, idle: idle)
            else {
                return .failure(Self.stoppedLeading(in: term))
            }
            return .success(LeaseStatus(id: id, milliseconds: milliseconds, leftMilliseconds: left, keys: []))
        }
    }

    private static func stoppedLeading(in term: UInt64, _ leader: LeaderHint? = nil) -> RaftError {
        RaftError(.notLeader, "this node stopped leading in term \(term)", leader: leader)
    }

    /// Reads the state as the leader, and passes what was found to `use`, together with the rules.
    ///
    /// The leader first confirms its leadership with a quorum: a replaced leader must not make a promise that its
    /// successor does not know of.
    private func asLeader<Found: Sendable, Value>(
        within timeout: Duration?, _ completion: @escaping @Sendable (Result<Value?, RaftError>) -> Void,
        _ read: @escaping @Sendable (borrowing KeyValueMachine) throws -> Found?,
        _ use: @escaping @Sendable (inout LeaseExpiryRules, Found, _ term: UInt64) -> Result<Value?, RaftError>
    ) {
        guard let term else {
            return completion(
                .failure(RaftError(.notLeader, "only the leader keeps leases alive", leader: node.status.leader)))
        }
        node.read(.linearizable, timeout: timeout ?? .seconds(5), read) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(.failure(let error)): completion(.failure(RaftError(reading: error)))
            case .success(.success(nil)): completion(.success(nil))
            case .success(.success(let found?)):
                guard self.term == term else {
                    return completion(.failure(Self.stoppedLeading(in: term.rawValue, node.status.leader)))
                }
                completion(
                    rules.withLock { rules in
                        rules.lead(term.rawValue)
                        return use(&rules, found, term.rawValue)
                    })
            }
        }
    }
}
