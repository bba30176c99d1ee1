// How the commands that tasks propose join the ``OpenBatch``, and how their callers read the replies.

extension RaftNode {
    /// Adds a command to the open batch. The call that it returns may have failed already.
    ///
    /// - Parameter opensBatch: set if the command has opened a batch. The caller must then ``closeBatchSoon()``.
    @inline(__always)
    func join(_ command: Machine.Command, _ options: ProposalOptions, opensBatch: inout Bool) -> CommandCall {
        let call = CommandCall()
        call.count(in: writeCounter)
        let payload: [UInt8]
        do throws(RaftError) {
            try checkCancellation()
            payload = try encode(command, options)
            if let refusal = refusal(ofHeld: payload, options) { throw refusal }
        } catch {
            call.fail(error)
            return call
        }
        let trace = trace(options)
        let limits = batchLimits(for: options)
        var refused: Refusal?
        openBatch.withLock { batch in
            if !batch.takes(bytes: payload.count, options, isTraced: trace != nil, within: limits) {
                refused = offer(&batch)
            }
            if batch.isEmpty { opensBatch = true }
            batch.add(payload, options, trace: trace, for: call)
        }
        if let refused { refused.call.fail(error(for: refused.offer)) }
        if options.timeout != nil { setDeadline(call, options) }
        return call
    }

    /// Lets the node's loop take the open batch, once the tasks that have just been answered have had their chance to join it.
    func closeBatchSoon() {
        batchDelay.delay { [self] in
            // The loop of a node that has stopped may be gone.
            guard !mailbox.isClosed else { return closeBatch() }
            loop.post(AwaitedBlock(closeBatch, ifEnded: closeBatch))
        }
    }

    @Sendable
    private func closeBatch() {
        if let refused = openBatch.withLock({ offer(&$0) }) { refused.call.fail(error(for: refused.offer)) }
    }

    /// Call it once, when the call has ended.
    @inline(__always)
    func output(of call: CommandCall) throws(RaftError) -> Machine.Output {
        guard case .unencoded(let output) = call.takeReply(noting: batchDelay) else { throw call.ownError ?? stopped }
        return unsafeDowncast(output.run as AnyObject, to: runOutputsType).outputs[output.position]
    }

    private typealias Refusal = (call: PendingCall, offer: MessageQueue<Message>.Offer)

    /// Call it under the lock of the batch, so that batches keep their order. Fail a refused one outside that lock.
    @inline(never)
    private func offer(_ batch: inout OpenBatch) -> Refusal? {
        guard !batch.isEmpty else { return nil }
        var closed = exchange(&batch, with: OpenBatch())
        let call = batchCall(for: closed.takeCalls())
        call.trace = closed.trace
        var proposal = closed.proposal(answering: call)
        proposal.forward = forwardBatch(call, closed.options)
        let (count, offer) = mailbox.offer(all: [.client(.propose(proposal))]) { $0.callCount }
        return count == 0 ? (call, offer) : nil
    }

    private func batchCall(for calls: consuming [CommandCall]) -> BatchCall<Machine.Output> {
        let count = calls.count
        calls.reverse()
        let callers = Locked(calls)
        // These callers take the outputs themselves, so nothing encodes them.
        let batch = batchCallType.init(count: count, takesStored: false) { _ in
            .success([])
        } completion: { [batchDelay] replies in
            // Each call is let go at once, so that its own task frees it.
            var calls = callers.withLock { exchange(&$0, with: []) }
            batchDelay.noteAnswered(count)
            for reply in replies {
                if case .failure(let error) = reply {
                    batchDelay.noteContinued()
                    calls.removeLast().fail(error)
                } else {
                    calls.removeLast().succeed(reply, noting: batchDelay)
                }
            }
        }
        batch.callers = callers
        return batch
    }
}
