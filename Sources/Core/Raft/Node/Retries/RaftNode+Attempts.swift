// Sends what the ``WriteQueue`` has ready, and tells it the answers. Attempts begin on the node's loop, so the commands of
// many tasks share a proposal.

/// A ``WriteQueue``, and when its ready commands are sent next.
struct WriteSchedule {
    var queue: WriteQueue
    var pause = RetryPause()
    /// Whether `sendReady` is posted to the loop.
    var isPosted = false
    var hasEnded = false
    /// When a command was first refused because of its version.
    var versionRefusedAt: Instant?

    /// Returns whether the caller must post `sendReady`.
    mutating func needsSending() -> Bool {
        guard queue.hasWork, !isPosted, !pause.isRunning, !hasEnded else { return false }
        isPosted = true
        return true
    }
}

extension RaftNode {
    /// Queues a command. Once the call has ended, pass it to ``reply(to:)``.
    ///
    /// - Parameter completion: called once, on any thread, unless this method throws. Nil for a task.
    @inline(__always)
    func beginWrite(
        _ command: Machine.Command, key: KeyHeader?, timeout: Duration, entry: AppliedEntry?, term: Term? = nil,
        completion: (@Sendable (QueuedWrite) -> Void)? = nil
    ) throws(RaftError) -> QueuedWrite {
        let write: QueuedWrite
        let now = loop.now
        do throws(RaftError) {
            write = QueuedWrite(
                try encodedWrite(command, key: key), timeout: timeout.bounded, deadline: now + timeout.bounded,
                openCalls: openCalls)
            // Each attempt checks the version, which may rise meanwhile.
            try check(timeout: timeout, requiredVersion: 0)
            guard openCalls.begin() else { throw stopped }
        } catch {
            writeCounter?.fail(error)
            throw key == nil ? error : error.forKeyedWrite
        }
        write.count(in: writeCounter)
        write.term = term
        if let entry { write.command.entry = entry }
        if let completion { write.completion = completion }
        let (hasEnded, needsSending) = writes.withLock { schedule in
            if !schedule.hasEnded { schedule.queue.add(write) }
            return (schedule.hasEnded, schedule.needsSending())
        }
        if hasEnded { write.fail(stopped) }
        if needsSending { batchDelay.delay { [self] in postSending() } }
        deadlines.add(write, within: timeout, since: now, "there was no result")
        return write
    }

    /// Call it once, when the write has ended.
    func reply(to write: QueuedWrite) -> EncodedReply {
        if let reply = write.takeReply(noting: batchDelay) { return reply }
        return .failure(writes.withLock { $0.queue.end(write, with: write.ownError ?? stopped) })
    }

    private func encodedWrite(_ command: Machine.Command, key: KeyHeader?) throws(RaftError) -> EncodedCommand {
        guard outputCodec != nil else { throw OutputCodec<Machine.Output>.missing }
        let bytes = try encode(command, after: [])
        if let refusal = traps?.refusal(of: bytes[...], for: Machine.self) { throw refusal }
        var encoded = EncodedCommand(bytes, requiredVersion: command.requiredVersion, session: nil)
        encoded.key = key
        encoded.trace = trace(ProposalOptions())?.span
        return encoded
    }

    /// Answers the commands that wait when the node ends. The node answers those that are under way itself.
    func failWritesAtEnd() { onEnd { [writes, stopped] in Self.end(writes, with: stopped) } }

    /// Answers the open calls that have a deadline, after ``abandon()``. They refer to the node, and would keep it in memory.
    package func failAbandonedCalls() {
        Self.end(writes, with: stopped)
        reads.end()
        deadlines.failAll(with: stopped)
    }

    private static func end(_ writes: Locked<WriteSchedule>, with error: RaftError) {
        let left = writes.withLock { schedule in
            schedule.hasEnded = true
            return schedule.queue.takeAll()
        }
        for write in left { write.fail(error) }
    }

    var stopped: RaftError { RaftError(.stopped, "node \(settings.id) has stopped, or is stopping") }

    // MARK: Sending

    private func postSending() { loop.post(Block { [self] in sendReady() }) }

    private func sendReady() {
        let (obstacle, isRemoved) = withStatus { ($0.obstacle, $0.isRemoved) }
        writes.withLock { $0.isPosted = false }
        if let obstacle {
            guard isRemoved else {
                return continueWrites(afterPause: true) { $0.wait(because: obstacle, now: loop.now) }
            }
            for write in writes.withLock({ $0.queue.takeAll() }) { write.fail(obstacle) }
            return
        }
        let inSessions = Machine.sessions != .none
        let (ready, commands, registrationCount, batchCount) = writes.withLock { schedule in
            let (ready, registrationCount) = schedule.queue.takeReady(inSessions: inSessions, now: loop.now)
            return (ready, ready.map { $0.command }, registrationCount, schedule.queue.maximumBatchCount)
        }
        for _ in 0..<registrationCount { register() }
        // A batch is answered as a whole, so a large one would delay its first replies.
        let limit = min(batchLimits(for: ProposalOptions(forwarding: .toLeader())).count, batchCount)
        var start = 0
        while start < ready.count {
            let most = min(start + limit, ready.count)
            let term = ready[start].term
            let unlike = (start..<most).first { commands[$0].entry != nil || ready[$0].term != term }
            let end = max(start + 1, unlike ?? most)
            if end - start == ready.count { return attempt(ready, commands) }
            attempt(Array(ready[start..<end]), Array(commands[start..<end]))
            start = end
        }
    }

    private func register() {
        sessions.register(for: .members, forwarding: .toLeader(), within: Self.defaultTimeout) { [self] result in
            var failed: [QueuedWrite] = []
            let isFinal = result.failure.map { !isTemporary($0) } ?? false
            continueWrites(afterPause: result.failure != nil) { queue in
                queue.noteRegistration(of: try? result.get(), now: loop.now)
                if isFinal {
                    failed = queue.takeAll()
                } else if let error = result.failure {
                    queue.wait(because: error, now: loop.now)
                }
            }
            if let error = result.failure { for write in failed { write.fail(error) } }
        }
    }

    /// - Parameter batch: all for the same term. A command whose caller wants the entry is alone.
    private func attempt(_ batch: [QueuedWrite], _ commands: [EncodedCommand]) {
        guard let codec = outputCodec, let deadline = batch.lazy.map(\.deadline).max() else { return }
        let options = ProposalOptions(timeout: deadline - loop.now, term: batch[0].term, forwarding: .toLeader())
        propose(commands, options: options.taking(.returnable)) { output in
            .success(codec.encode(output))
        } completion: { [self] replies in
            note(replies, to: batch)
        }
    }

    // MARK: Answers

    private func note(_ replies: [EncodedReply], to batch: [QueuedWrite]) {
        var failures: [(write: QueuedWrite, error: RaftError, isTemporary: Bool)] = []
        for at in batch.indices {
            if case .failure(let error) = replies[at] { failures.append((batch[at], error, isTemporary(error))) }
        }
        var ended: [(write: QueuedWrite, error: RaftError)] = []
        continueWrites(afterPause: failures.contains { $0.isTemporary }) { queue in
            let now = loop.now
            for at in batch.indices {
                switch replies[at] {
                case .stored(let bytes): queue.noteSuccess(of: batch[at], replyBytes: bytes.count, now: now)
                case .unencoded: queue.noteSuccess(of: batch[at], replyBytes: 0, now: now)
                case .failure: break
                }
            }
            for (write, error, isTemporary) in failures {
                if let last = queue.note(error, of: write, isTemporary: isTemporary) { ended.append((write, last)) }
            }
            if let refusal = failures.first(where: { $0.error.code == .overloaded })?.error {
                queue.noteOverload(refusal, answeredCount: batch.count - failures.count, now: now)
            }
        }
        batchDelay.noteAnswered(batch.count - failures.count)
        var answeredCount = 0
        for at in batch.indices {
            if case .failure = replies[at] { continue }
            if batch[at].succeed(replies[at], noting: batchDelay) { answeredCount += 1 }
        }
        if answeredCount > 0 { openCalls.end(count: answeredCount) }
        for (write, error) in ended { write.fail(error) }
    }

    private func isTemporary(_ error: RaftError) -> Bool {
        guard error.code == .unsupportedByMembers else { return RetryPolicy.isTemporary(forWrite: error) }
        // A node that has not caught up may not know the cluster's version, and a leader may be about to raise it.
        let now = loop.now
        let since = writes.withLock { schedule in
            schedule.versionRefusedAt = schedule.versionRefusedAt ?? now
            return schedule.versionRefusedAt ?? now
        }
        return !gate.isOpen || now - since < handle.timing(settings).electionTimeout.upperBound
    }

    /// Changes the queue, and sees to it that what waits there is sent.
    private func continueWrites(afterPause: Bool, _ change: (inout WriteQueue) -> Void) {
        var (pause, needsSending, left): (Duration?, Bool, [QueuedWrite]) = (nil, false, [])
        writes.withLock { schedule in
            change(&schedule.queue)
            if schedule.hasEnded { left = schedule.queue.takeAll() }
            if afterPause, schedule.queue.hasWork { pause = schedule.pause.begin(now: loop.now) }
            needsSending = schedule.needsSending()
        }
        for write in left { write.fail(stopped) }
        if needsSending { postSending() }
        guard let pause else { return }
        let resume = Block { [self] in
            writes.withLock { $0.pause.end(now: loop.now) }
            sendReady()
        }
        loop.after(pause, resume)
    }
}
