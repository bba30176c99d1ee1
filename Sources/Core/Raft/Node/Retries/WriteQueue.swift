/// The commands of `write` at one node: which may be sent, with which numbers, and which are sent again. Pure.
///
/// A command is *open* from when it gets its number until its last attempt has ended. Only as many are open as the node can
/// forward at once, and as the leader takes. The others are ``WaitingWrites``, so a burst slows its callers and fails none.
///
/// Invariant: a command that may have had an effect is sent again only with the same number in the same session.
struct WriteQueue {
    /// What decides how long the cluster keeps a silent session.
    private struct SessionUse {
        var answeredAt: Instant
        /// At least the size of the replies that no command has acknowledged.
        var replyBytes = 0
    }

    private var sessions: SessionPool
    /// One for each of the sessions, in their order.
    private var uses: [SessionUse] = []
    private var waiting = WaitingWrites<QueuedWrite>()
    private var window = WriteWindow()
    /// Why writes wait; nil if only the node's own limits make them.
    private var obstacle: RaftError?
    private var underWayCount = 0
    private var openCount = 0
    private var openBytes = 0
    private var openLargeBytes = 0
    /// Whether a large write goes next, if both kinds wait.
    private var isTurnOfLarge = false
    /// The size of the largest recent replies.
    private var replySize = 0
    private var registeringCount = 0
    private var random: RandomSource

    /// The cluster keeps the replies of open commands, and ends sessions that keep too much.
    static let maximumReplyBytes = 32 << 20
    private let maximumCount: Int
    private let maximumBytes: Int
    private let maximumSessions: Int
    private let perSession: Int
    private let sessionTimeout: Duration
    private let ownReplyBytes: Int

    init(_ settings: Configuration, seed: UInt64) {
        perSession = max(1, min(ClientSession.capacity, settings.maximumSessionReplies / 2))
        sessions = SessionPool(maximumOpen: perSession)
        random = RandomSource(seed: seed)
        maximumCount = min(settings.maximumForwardedCalls, settings.maximumWaitingCalls)
        maximumBytes = settings.maximumForwardedBytes
        sessionTimeout = settings.sessionTimeout
        ownReplyBytes = settings.maximumSessionReplyBytes
        // The members must not displace each other's sessions, nor those of clients.
        maximumSessions = max(1, min(maximumCount / perSession, settings.maximumSessions / 16))
    }

    /// Whether any command waits for an attempt.
    var hasWork: Bool { !waiting.isEmpty }
    var maximumBatchCount: Int { window.maximumBatchCount }

    mutating func add(_ write: QueuedWrite) { waiting.addNew(write) }

    /// Returns the error for the caller of a write that has failed, and drops its bytes.
    func end(_ write: QueuedWrite, with error: RaftError) -> RaftError {
        write.command.bytes = []
        return write.finalError(error, obstacle: obstacle)
    }

    // MARK: Sending

    /// Returns the commands to send now, and how many sessions to register for those that stay.
    mutating func takeReady(inSessions: Bool, now: Instant) -> (writes: [QueuedWrite], registrationCount: Int) {
        guard !waiting.isEmpty else { return ([], 0) }
        forgetIdleSessions(now: now)
        if window.limit == nil { obstacle = nil }
        var ready: [QueuedWrite] = []
        ready.reserveCapacity(min(waiting.count, window.limit ?? maximumCount))
        var registrationCount = 0
        while underWayCount < window.limit ?? .max, let (write, line) = next(now: now) {
            if !write.isOpen {
                let request = inSessions ? sessions.next() : nil
                if inSessions, request == nil {
                    registrationCount = missingSessionCount
                    break
                }
                open(write, as: request)
            }
            waiting.removeNext(in: line)
            isTurnOfLarge = !write.isLarge
            write.isUnderWay = true
            underWayCount += 1
            ready.append(write)
        }
        registeringCount += registrationCount
        return (ready, registrationCount)
    }

    /// The write whose turn it is; nil if there is none, or no room for it.
    private mutating func next(now: Instant) -> (QueuedWrite, WaitingLine)? {
        if waiting.has(.open), let write = first(in: .open, now: now) { return (write, .open) }
        if waiting.has(.returned), let write = first(in: .returned, now: now) {
            return hasRoom(forBytes: write.size) ? (write, .returned) : nil
        }
        let small = first(in: .small, now: now)
        if waiting.has(.large), let large = first(in: .large, now: now) {
            // Large writes leave a quarter of the bytes to small ones, which wait in turn if no large one is open.
            let hasShare = openLargeBytes == 0 || openLargeBytes + large.size <= maximumBytes / 4 * 3
            if hasShare, hasRoom(forBytes: large.size) {
                if isTurnOfLarge || small == nil { return (large, .large) }
            } else if openLargeBytes == 0 || small == nil {
                return nil
            }
        }
        if let small { return hasRoom(forBytes: small.size) ? (small, .small) : nil }
        guard let late = first(in: .late, now: now), hasRoom(forBytes: late.size) else { return nil }
        // The answers under way show whether the overload lasts.
        return window.limit != nil && underWayCount > 0 && late.isHopeless(now: now) ? nil : (late, .late)
    }

    /// Passes over the writes whose callers have left, and in an overload over those whose callers are about to.
    private mutating func first(in line: WaitingLine, now: Instant) -> QueuedWrite? {
        guard line == .open else {
            return waiting.first(in: line, passesLate: window.limit != nil && line != .late, now: now)
        }
        while let write = waiting.next(in: .open) {
            guard write.isSettled else { return write }
            waiting.removeNext(in: .open)
            close(write)
        }
        return nil
    }

    /// All are registered at once, because each takes two round trips from a distant follower.
    private var missingSessionCount: Int {
        let wanted = (min(waiting.count, window.limit ?? .max) + perSession - 1) / perSession
        return max(min(wanted, maximumSessions - sessions.sessions.count) - registeringCount, 0)
    }

    private func hasRoom(forBytes size: Int) -> Bool {
        openCount == 0
            || openCount < maximumCount && openBytes + size <= maximumBytes
                && (openCount + 1) * replySize <= Self.maximumReplyBytes
    }

    /// Gives no more commands to sessions that the cluster may end soon. If the first attempt at such a command were lost,
    /// nobody could tell whether the session had ended before it.
    private mutating func forgetIdleSessions(now: Instant) {
        for (at, use) in uses.enumerated().reversed() {
            let borrows = use.replyBytes > ownReplyBytes
            let lifetime = borrows ? min(sessionTimeout, SharedReplyBudget.silenceLimit) : sessionTimeout
            if now - use.answeredAt > lifetime / 2 { forget(sessions.sessions[at].id) }
        }
    }

    private mutating func forget(_ session: SessionID) {
        guard let at = sessions.position(of: session) else { return }
        sessions.forget(session)
        uses.remove(at: at)
    }

    /// Notes why nothing can be sent, and forgets the first commands if their callers no longer wait.
    mutating func wait(because obstacle: RaftError, now: Instant) {
        self.obstacle = obstacle
        for line in WaitingLine.allCases { _ = first(in: line, now: now) }
    }

    /// Removes all commands that wait for an attempt.
    mutating func takeAll() -> [QueuedWrite] {
        let all = waiting.takeAll()
        for write in all where write.isOpen { close(write) }
        return all
    }

    // MARK: Answers

    mutating func noteSuccess(of write: QueuedWrite, replyBytes: Int, now: Instant) {
        replySize = max(replyBytes, replySize - replySize / 16)
        if let request = write.command.session, let at = sessions.position(of: request.session) {
            let earlier = request.lowestUnanswered == request.sequence ? 0 : uses[at].replyBytes
            uses[at] = SessionUse(answeredAt: now, replyBytes: earlier &+ replyBytes)
        }
        // It stays under way for a caller that gives up at this moment.
        underWayCount -= 1
        write.command.bytes = []
        close(write)
        window.noteSuccess(isFull: !waiting.isEmpty, now: now)
    }

    /// Call it after the results of an attempt of which the leader has given commands back.
    mutating func noteOverload(_ refusal: RaftError, answeredCount: Int, now: Instant) {
        obstacle = refusal
        window.noteRefusal(acceptedCount: underWayCount + answeredCount, now: now)
    }

    /// Returns the error for the caller; nil if the command will be sent again.
    ///
    /// - Parameter isTemporary: whether another attempt may succeed.
    mutating func note(_ error: RaftError, of write: QueuedWrite, isTemporary: Bool) -> RaftError? {
        write.isUnderWay = false
        underWayCount -= 1
        write.lastRefusal = error
        let session = write.command.session?.session
        // After a dropped reply another sender may hold the session: see ``ClientSession``.
        if let session, error.code == .sessionExpired || error.code == .replyDropped { forget(session) }
        // An expired session's error speaks for earlier attempts too, but this queue knows them better.
        if error.outcome == .unknown, error.code != .sessionExpired { write.isInDoubt = true }

        // One that has certainly had no effect gives up its number in an overload, because it may wait for long.
        if isTemporary, session != nil, write.isInDoubt || error.code != .overloaded {
            waiting.add(write, to: .open)
            return nil
        }
        close(write)
        if error.code == .leaderChanged, write.isInDoubt {
            return RaftError(
                .outcomeUnknown, "the term of the command ended before its result was known", outcome: .unknown)
        }
        guard isTemporary || error.code == .sessionExpired, !write.isInDoubt else { return error }
        waiting.add(write, to: .returned)
        return nil
    }

    /// Ends a registration that ``takeReady(inSessions:now:)`` has asked for.
    ///
    /// - Parameter session: nil if it has failed.
    mutating func noteRegistration(of session: SessionID?, now: Instant) {
        registeringCount = max(registeringCount - 1, 0)
        guard let session else { return }
        forget(session)
        sessions.add(session, random: Double(random.next() >> 11) * 0x1p-53)
        uses.append(SessionUse(answeredAt: now))
    }

    private mutating func open(_ write: QueuedWrite, as request: SessionRequest?) {
        write.isOpen = true
        write.command.session = request
        openCount += 1
        openBytes += write.size
        if write.isLarge { openLargeBytes += write.size }
    }

    private mutating func close(_ write: QueuedWrite) {
        write.isOpen = false
        openCount -= 1
        openBytes -= write.size
        if write.isLarge { openLargeBytes -= write.size }
        if let request = write.command.session { sessions.answered(request) }
    }
}
