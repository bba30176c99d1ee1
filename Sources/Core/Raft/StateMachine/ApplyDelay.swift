/// Lets a busy node and its Applier wake each other once for many runs. A run with callers is never delayed, so a leader only
/// hears later that it was applied. Safe to use on any thread.
///
/// A waiting read, a watch or `until` ends the delay. An inline state machine is never delayed.
///
/// Why it is safe: only wake-ups are left out. Each message is in its mailbox at once and in order, so a read finds the
/// same state as without the delay.
final class ApplyDelay: Activated {
    /// On a host it is ``HostShare/noticeDelay``, by which a follower may lag anyway.
    static let usualLength = Duration.milliseconds(5)
    /// Longer runs would gain little, and the node stops ordering runs when too many bytes wait.
    static let maximumBytes = 256 << 10

    private let rules: Locked<ApplyDelayRules>
    private let node: MessageQueue<Message>
    private let applier: MessageQueue<ApplierMessage>
    /// The state machine's loop, which has to wake up anyway when the timer fires. Replicas share their timers on the host's.
    private let timerLoop: any Loop

    init(_ settings: Configuration, node: MessageQueue<Message>, applier: MessageQueue<ApplierMessage>) {
        let share = settings.environment.share
        let sharesTimers = share != nil && settings.environment.knowsAllWaiters
        rules = Locked(ApplyDelayRules(length: share?.noticeDelay ?? Self.usualLength, sharesTimers: sharesTimers))
        self.node = node
        self.applier = applier
        timerLoop = share == nil ? applier.loop : node.loop
    }

    func order(_ run: CommittedRun) { post(.apply(run), to: applier) }
    func report(applied index: LogIndex) { post(.local(.applied(through: index)), to: node) }

    private func post<Content>(_ message: consuming Content, to mailbox: MessageQueue<Content>) {
        let isCollecting = rules.withLock { $0.isCollecting }
        mailbox.post(message, wakes: !isCollecting)
        // Another thread may have stopped the collecting before the message was there.
        if isCollecting, !rules.withLock({ $0.isCollecting }) { mailbox.wake() }
    }

    /// Call it after a step that has ordered a run that the node does not wait for.
    func noteRun(now: Instant) {
        if rules.withLock({ $0.noteRun(now: now) }) { setTimer(now: now) }
    }

    func stopCollecting() { if rules.withLock({ $0.stopCollecting() }) { wakeBoth() } }

    /// Makes the node apply each entry at once, until ``endWait()``.
    func beginWait() { if rules.withLock({ $0.beginWait() }) { wakeBoth() } }
    func endWait() { rules.withLock { $0.endWait() } }

    func activate() {
        let now = node.loop.now
        guard rules.withLock({ $0.timerFired(now: now) }) else { return wakeBoth() }
        // The node reads its reports when the next entries arrive.
        applier.wake()
        setTimer(now: now)
    }

    private func setTimer(now: Instant) { timerLoop.after(rules.withLock { $0.timerDelay(now: now) }, self) }

    private func wakeBoth() {
        applier.wake()
        node.wake()
    }
}
