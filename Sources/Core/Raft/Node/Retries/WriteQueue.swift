internal import DequeModule

/// The commands of `write` at one node: which may be sent, with which numbers, and which are sent again. Pure.
///
/// A command is *open* from when it gets its number until its last attempt has ended. Only as many are open as the node can
/// forward at once. The others wait in the order of their calls, so a burst slows its callers and fails none.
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
    private var waiting: Deque<QueuedWrite> = []
    /// Open commands between two attempts.
    private var refused: [QueuedWrite] = []
    private var openCount = 0
    private var openBytes = 0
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
    var hasWork: Bool { !waiting.isEmpty || !refused.isEmpty }

    mutating func add(_ write: QueuedWrite) { waiting.append(write) }

    // MARK: Sending

    /// Returns the commands to send now, and how many sessions to register for those that stay.
    mutating func takeReady(inSessions: Bool, now: Instant) -> (writes: [QueuedWrite], registrationCount: Int) {
        var ready = takeRefused()
        if !waiting.isEmpty { forgetIdleSessions(now: now) }
        ready.reserveCapacity(ready.count + min(waiting.count, maximumCount))
        var registrationCount = 0
        while let write = waiting.first {
            if !write.isSettled {
                let size = Self.size(of: write)
                guard hasRoom(forBytes: size) else { break }
                let request = inSessions ? sessions.next() : nil
                if inSessions, request == nil {
                    registrationCount = missingSessionCount
                    break
                }
                write.command.session = request
                openCount += 1
                openBytes += size
                ready.append(write)
            }
            waiting.removeFirst()
        }
        registeringCount += registrationCount
        for write in ready { write.isUnderWay = true }
        return (ready, registrationCount)
    }

    /// All are registered at once, because each takes two round trips from a distant follower.
    private var missingSessionCount: Int {
        let wanted = (waiting.count + perSession - 1) / perSession
        return max(min(wanted, maximumSessions - sessions.sessions.count) - registeringCount, 0)
    }

    /// Returns the refused commands whose callers still wait, and closes the others.
    private mutating func takeRefused() -> [QueuedWrite] {
        var awaited: [QueuedWrite] = []
        for write in exchange(&refused, with: []) {
            if write.isSettled { close(write) } else { awaited.append(write) }
        }
        return awaited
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

    /// Notes why nothing can be sent, and forgets the commands whose callers no longer wait.
    mutating func wait(because obstacle: RaftError) {
        refused = takeRefused()
        waiting.removeAll(where: \.isSettled)
        for write in refused + waiting { write.lastRefusal = obstacle }
    }

    /// Removes all commands that wait for an attempt.
    mutating func takeAll() -> [QueuedWrite] {
        for write in refused { close(write) }
        return exchange(&refused, with: []) + exchange(&waiting, with: [])
    }

    // MARK: Answers

    mutating func noteSuccess(of write: QueuedWrite, replyBytes: Int, now: Instant) {
        replySize = max(replyBytes, replySize - replySize / 16)
        if let request = write.command.session, let at = sessions.position(of: request.session) {
            let earlier = request.lowestUnanswered == request.sequence ? 0 : uses[at].replyBytes
            uses[at] = SessionUse(answeredAt: now, replyBytes: earlier &+ replyBytes)
        }
        // It stays under way for a caller that gives up at this moment.
        close(write)
    }

    /// Returns the error for the caller; nil if the command will be sent again.
    ///
    /// - Parameter isTemporary: whether another attempt may succeed.
    mutating func note(_ error: RaftError, of write: QueuedWrite, isTemporary: Bool) -> RaftError? {
        write.isUnderWay = false
        write.lastRefusal = error
        let session = write.command.session?.session
        // After a dropped reply another sender may hold the session: see ``ClientSession``.
        if let session, error.code == .sessionExpired || error.code == .replyDropped { forget(session) }
        // An expired session's error speaks for earlier attempts too, but this queue knows them better.
        if error.outcome == .unknown, error.code != .sessionExpired { write.isInDoubt = true }

        if isTemporary, session != nil {
            refused.append(write)
            return nil
        }
        close(write)
        if error.code == .leaderChanged, write.isInDoubt {
            return RaftError(
                .outcomeUnknown, "the term of the command ended before its result was known", outcome: .unknown)
        }
        guard isTemporary || error.code == .sessionExpired, !write.isInDoubt else { return error }
        waiting.prepend(write)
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

    private mutating func close(_ write: QueuedWrite) {
        openCount -= 1
        openBytes -= Self.size(of: write)
        if let request = write.command.session { sessions.answered(request) }
    }

    private static func size(of write: QueuedWrite) -> Int { write.command.bytes.count + SessionRequest.headerSize }
}
