internal import Synchronization

// The log writer.
// Owns the order in which the vote, term, truncations and entries reach the disk, and the replies that wait for them.
// Receives writes and replies from the current role. Passes them to the store on the disk loop, one group at a time.
// While one group is synced, the next one is collected (group commit). If the disk is full, it retries once a second.
// Sends a reply only when all writes received before it are durable. Never retries after any other failure.
// Started by the Supervisor; ends with the node.

actor LogWriter: Activated {
    nonisolated let unownedExecutor: UnownedSerialExecutor
    private let loop: any Loop
    private let disk: any Loop
    private let store: any LogStore
    private let queue: (any QueueingLogStore)?
    private let mailbox: MessageQueue<Message>
    private let hooks: (any SimulationHooks)?
    private let share: HostShare?

    // Exclusivity is not checked at run time: every write uses these, and accesses never overlap.
    @exclusivity(unchecked) private var operations: [LogOperation] = []
    @exclusivity(unchecked) private var replies: [AddressedReply] = []
    private var newest: WriteID?
    private var job: LogWriteJob?
    private var failure: RaftError?
    /// It has a lock, because the end of the loop can be reported on any thread.
    private nonisolated let whenIdle = Locked<[@Sendable () -> Void]>([])
    private var isClosed = false
    private var isHeldBack = false
    /// Whether the store had no room for the last writes. It keeps them.
    private var isBlocked = false
    /// The shortage that was last reported to the node.
    private var shortage: RaftError?
    private var isAskingAgain = false
    private var lastWriteAt: Instant?
    /// Until then the store's shortage is not reported, because it may have ended while nothing was written.
    private var doubtedUntil: Instant?
    /// The time between two attempts on a full disk.
    static let spaceInterval = Duration.seconds(1)

    init(
        loop: any Loop, disk: any Loop, store: any LogStore, mailbox: MessageQueue<Message>,
        hooks: (any SimulationHooks)? = nil, share: HostShare? = nil
    ) {
        self.loop = loop
        self.disk = disk
        self.store = store
        queue = store as? any QueueingLogStore
        self.mailbox = mailbox
        self.hooks = hooks
        self.share = share
        unownedExecutor = loop.asUnownedSerialExecutor()
    }

    /// Adds a write after all others. `begin()` starts it.
    func add(_ more: [LogOperation], id: WriteID, replies held: [AddressedReply]) {
        guard failure == nil, !isClosed else { return }
        if operations.isEmpty { operations = more } else { operations.append(contentsOf: more) }
        if replies.isEmpty { replies = held } else { replies.append(contentsOf: held) }
        if newest != nil, job != nil { hooks?.reached(.writesGathered) }
        newest = id
    }

    /// Sends a reply once every write received so far is durable, or immediately if none is outstanding.
    func releaseAfterWrites(_ answer: AddressedReply) {
        guard failure == nil, !isClosed else { return }
        if newest != nil {
            replies.append(answer)
        } else if let job {
            job.replies.append(answer)
        } else {
            answer.path.send(answer.reply)
        }
    }

    /// Passes the collected writes to the disk. If the disk is busy, they are passed on when it has finished.
    func begin() {
        guard job == nil, failure == nil, !isHeldBack, !isBlocked, newest != nil else { return }
        if let hooks, hooks.shouldInject(.lateFlush) { return holdBack() }
        attempt()
    }

    private func attempt() {
        let next = LogWriteJob(store: store, operations: operations, id: newest, replies: replies) { [self] in
            // A queue reports on this loop.
            if queue == nil { loop.post(self) } else { activate() }
        }
        operations = []
        replies = []
        newest = nil
        job = next
        if let queue { next.join(queue) } else { disk.post(next) }
    }

    /// Lets the write in progress succeed without waking this loop, if nothing here waits for it. Call ``awaitAgain()``
    /// before the node's next step.
    func stopAwaiting() {
        guard newest == nil, shortage == nil, let job, job.replies.isEmpty else { return }
        job.stopAwaiting()
    }

    func awaitAgain() { if job?.awaitAgain() == false { finish() } }

    /// Delays the collected writes by one pass of the loop. Writes that arrive until then join them.
    private func holdBack() {
        isHeldBack = true
        loop.post(
            Block { [self] in
                onLoop {
                    $0.isHeldBack = false
                    $0.begin()
                    $0.noteIdle()
                }
            })
    }

    nonisolated func activate() {
        loop.checkActivation()
        onLoop(()) { me, _ in me.finish() }
    }

    private func finish() {
        guard let done = job, let result = done.result else { return }
        job = nil
        switch result {
        case .success:
            if isBlocked { hooks?.reached(.logRoomAgain) }
            isBlocked = false
            if !isClosed { for held in done.replies { held.path.send(held.reply) } }
            if let id = done.id { mailbox.post(.local(.durable(id)), wakes: share?.unawaited.writes != true) }
            if isCurrent(done.shortage) { note(done.shortage) }
            begin()
        case .failure(let error) where error.code == .outOfSpace:
            hooks?.reached(.logOutOfSpace)
            isBlocked = true
            replies = done.replies + replies
            newest = newest ?? done.id
            note(error)
        case .failure(let error):
            // After a failed write, the contents of the kernel's page cache are unknown.
            fail(error)
        }
        noteIdle()
    }

    /// Stops all writes and replies, because later writes depend on one that is not durable.
    ///
    /// The node sees the failure only after the messages already in its mailbox. Until then, this writer drops their
    /// writes and replies.
    func fail(_ error: RaftError) {
        failure = error
        operations = []
        replies = []
        newest = nil
        mailbox.post(.local(.writeFailed(error)))
    }

    /// Whether the store's word after a successful write can be trusted. A store looks for room when it is written to, so
    /// after a pause it gets one interval to look again.
    private func isCurrent(_ found: RaftError?) -> Bool {
        let now = loop.now
        defer { lastWriteAt = now }
        guard found != nil, shortage == nil else {
            doubtedUntil = nil
            return true
        }
        if doubtedUntil == nil, let lastWriteAt, now - lastWriteAt > Self.spaceInterval {
            doubtedUntil = now + Self.spaceInterval
        }
        return doubtedUntil.map { now >= $0 } ?? true
    }

    /// Tells the node when a shortage begins or ends. During a shortage, schedules another attempt.
    private func note(_ now: RaftError?) {
        if (now == nil) != (shortage == nil) { mailbox.post(.local(.logRoom(now))) }
        shortage = now
        guard now != nil, !isAskingAgain else { return }
        isAskingAgain = true
        loop.after(Self.spaceInterval, Block { [self] in onLoop { $0.askAgain() } })
    }

    private func askAgain() {
        isAskingAgain = false
        guard shortage != nil, failure == nil, !isClosed else { return }
        // A write in progress is an attempt by itself.
        if job == nil, !isHeldBack { attempt() }
    }

    private func noteIdle() {
        guard isClosed, job == nil, !isHeldBack else { return }
        reportIdle()
    }

    private nonisolated func reportIdle() {
        for waiting in whenIdle.withLock({ exchange(&$0, with: []) }) { waiting() }
    }

    /// Only a job that has finished posts the writer, so the disk is idle.
    nonisolated func loopEnded() { reportIdle() }

    /// Accepts no more writes and sends no more replies. `done` is called once the disk is idle, on the loop unless that
    /// has ended.
    func close(_ done: @escaping @Sendable () -> Void) {
        awaitAgain()
        isClosed = true
        if job == nil, !isHeldBack { done() } else { whenIdle.withLock { $0.append(done) } }
    }
}

/// A group of writes. Runs on the disk loop and then returns to the log writer's loop.
final class LogWriteJob: Activated, SkippableCompletion, @unchecked Sendable {
    // @unchecked: `replies` belongs to the node's loop. `result` and `shortage` are written on the disk loop before it
    // calls `done`, which posts to the node's loop, or changes `attention`. They are read there afterwards.
    private enum Attention: UInt8, AtomicRepresentable { case awaited, unawaited, succeededUnawaited }

    private let attention = Atomic(Attention.awaited)
    private let store: any LogStore
    private var operations: [LogOperation]
    /// Nil if there was nothing to write, and the job only checks whether there is room.
    let id: WriteID?
    var replies: [AddressedReply]
    private(set) var shortage: RaftError?
    private(set) var result: Result<Void, RaftError>?
    private let done: @Sendable () -> Void

    init(
        store: any LogStore, operations: [LogOperation], id: WriteID?, replies: [AddressedReply],
        done: @escaping @Sendable () -> Void
    ) {
        self.store = store
        self.operations = operations
        self.id = id
        self.replies = replies
        self.done = done
    }

    func join(_ queue: any QueueingLogStore) {
        // The operations are released now, while they are in the processor's cache.
        queue.write(exchange(&operations, with: []), skippable: self) { [self] outcome in
            if case .success(let found) = outcome { shortage = found }
            result = outcome.map { _ in }
            done()
        }
    }

    func stopAwaiting() { change(from: .awaited, to: .unawaited) }

    /// Returns false if the job has succeeded meanwhile, and so does not report.
    func awaitAgain() -> Bool { change(from: .unawaited, to: .awaited) != .succeededUnawaited }

    func succeedIfUnawaited() -> Bool {
        result = .success(())
        return change(from: .unawaited, to: .succeededUnawaited) == .unawaited
    }

    /// Returns the value that it has found.
    @discardableResult
    private func change(from old: Attention, to new: Attention) -> Attention {
        attention.compareExchange(expected: old, desired: new, ordering: .acquiringAndReleasing).original
    }

    func activate() {
        do {
            try store.write(operations)
            shortage = store.shortage
            result = .success(())
            if shortage == nil, succeedIfUnawaited() { return }
        } catch let error as RaftError {
            result = .failure(error)
        } catch {
            result = .failure(RaftError(.storage, "the log could not be written: \(error)"))
        }
        done()
    }

    func loopEnded() {
        guard result == nil else { return }
        result = .failure(
            RaftError(
                .stopped, "the log's loop has ended; keep the loops running until stop() has returned",
                outcome: .unknown))
        done()
    }
}
