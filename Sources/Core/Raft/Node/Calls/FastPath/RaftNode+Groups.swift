// How the commands of tasks join a ``CommandGroup``, and how their callers read the answers.

/// Where each payload of a call but the last one ends.
private typealias Splits = UnsafeBufferPointer<Int>

/// The calls of a batch, in order. Most batches have only one, which needs no array.
private struct BatchCalls: RandomAccessCollection {
    private var earlier: [GroupedCall] = []
    private var latest: GroupedCall?

    var startIndex: Int { 0 }
    var endIndex: Int { latest == nil ? 0 : earlier.count + 1 }
    subscript(position: Int) -> GroupedCall { position < earlier.count ? earlier[position] : latest! }

    mutating func append(_ call: GroupedCall) {
        if let latest { earlier.append(latest) }
        latest = call
    }
}

extension RaftNode {
    /// Like ``propose(_:options:)``. Inlined, because each asynchronous call allocates a frame.
    @inline(__always)
    func output(of command: Machine.Command, _ options: ProposalOptions) async throws(RaftError) -> Machine.Output {
        // The caller counts, and not its group: a caller that gives up, or tries again, must count once.
        let start = writeCounter?.begin()
        do {
            let output = try await uncountedOutput(of: command, options)
            writeCounter?.succeed(since: start)
            return output
        } catch {
            writeCounter?.fail(error)
            throw error
        }
    }

    @inline(__always)
    private func uncountedOutput(
        of command: Machine.Command, _ options: ProposalOptions
    ) async throws(RaftError) -> Machine.Output {
        try checkCancellation()
        // The other path refuses commands that are quarantined.
        guard usesFastPath, traps?.hasQuarantines != true else { return try await ownOutput(of: command, options) }
        let call = GroupedCall(count: 1, since: options.timeout == nil ? .zero : loop.now)
        offer(try encode(command, options), splits: Splits(start: nil, count: 0), call, options, trace: trace(options))
        await untilEnded(call)
        guard let group = call.group, call.position < group.answeredCount else { throw call.error }
        if let refusal = group.refusal(at: call.position) { throw refusal }
        return unsafeDowncast(group, to: groupType).output(at: call.position)
    }

    @inline(__always)
    private func untilEnded(_ call: GroupedCall) async {
        await call.untilEnded()
        if call.ownError == nil { batchDelay.noteContinued() }
    }

    /// Proposes commands in this order, and reports their results in the same order.
    @usableFromInline
    func propose(
        _ commands: [Machine.Command], _ options: ProposalOptions, success: (Machine.Output) -> Void,
        failure: (RaftError) -> Void
    ) async {
        do throws(RaftError) {
            try checkCancellation()
            guard !options.encodesOutput else {
                throw RaftError(
                    .invalidConfiguration,
                    "a batch has no session and is not forwarded; propose its commands one by one")
            }
        } catch {
            writeCounter?.fail(error, count: commands.count)
            for _ in commands { failure(error) }
            return
        }
        let options = options.fenced(for: mailbox)
        if let engine {
            for result in await engine.propose(all: commands, options: options) {
                do { success(try result.get()) } catch { failure(error) }
            }
            return
        }
        let start = writeCounter?.begin()
        var successCount = 0
        for call in offer(commands, options) {
            await untilEnded(call)
            var answered = 0
            if let group = call.group {
                let (outputs, first) = (unsafeDowncast(group, to: groupType), call.position)
                answered = min(max(group.answeredCount - first, 0), call.count)
                for number in 0..<answered { success(outputs.output(at: first + number)) }
            }
            successCount += answered
            if answered < call.count { writeCounter?.fail(call.error, count: call.count - answered) }
            for _ in answered..<call.count { failure(call.error) }
        }
        writeCounter?.succeed(count: successCount, since: start)
    }

    /// Offers the commands in parts that fit into a group, so that the node works on the first while the others are
    /// encoded. Returns a call for each part, and for each command that cannot be proposed.
    private func offer(_ commands: [Machine.Command], _ options: ProposalOptions) -> BatchCalls {
        let since = options.timeout == nil ? .zero : loop.now
        let trace = trace(options)
        let quarantines = traps?.hasQuarantines == true ? traps : nil
        let limits = groupLimits(for: options)
        var calls = BatchCalls()
        withUnsafeTemporaryAllocation(of: Int.self, capacity: min(commands.count, limits.count)) { ends in
            var (payloads, count): ([UInt8], Int) = ([], 0)
            func offerPart() {
                guard count > 0 else { return }
                let call = GroupedCall(count: count, since: since)
                offer(payloads, splits: Splits(rebasing: ends[..<(count - 1)]), call, options, trace: trace)
                calls.append(call)
                (payloads, count) = ([], 0)
            }
            #if os(macOS)
                let all = commands  // `span` needs macOS 26.
            #else
                let all = commands.span
            #endif
            for position in all.indices {
                do throws(RaftError) {
                    let payload = try encode(all[position], options)
                    if let refusal = quarantines?.refusal(of: payload[...], for: Machine.self) { throw refusal }
                    let fits = limits.allow(count: count + 1, payloadBytes: payloads.count + payload.count)
                    if !fits || trace != nil { offerPart() }
                    if payloads.isEmpty { payloads = payload } else { payloads.append(contentsOf: payload) }
                    ends.initializeElement(at: count, to: payloads.count)
                    count += 1
                } catch {
                    offerPart()
                    let call = GroupedCall(count: 1)
                    call.fail(error)
                    calls.append(call)
                }
            }
            offerPart()
        }
        return calls
    }

    /// Adds the commands of one call to the group at the end of the mailbox, or else to a new group. A traced command
    /// gets a group of its own.
    private func offer(
        _ payloads: [UInt8], splits: Splits, _ call: GroupedCall, _ options: ProposalOptions, trace: TracedCall?
    ) {
        let limits = groupLimits(for: options)
        let (offer, isNew) = mailbox.offer(count: call.count) { group in
            guard trace == nil, group.matches(options),
                limits.allow(count: group.count + call.count, payloadBytes: group.payloadBytes + payloads.count)
            else { return false }
            group.add(payloads, splits: splits, for: call, timeout: options.timeout)
            return true
        } orDelay: {
            let deadline = options.timeout.map { GroupDeadline(timeout: $0, mailbox: mailbox, deadlines: deadlines) }
            let group = groupType.init(options, deadline: deadline, delay: batchDelay)
            group.add(payloads, splits: splits, for: call, timeout: options.timeout)
            let pending = groupCallType.init(group)
            pending.trace = trace
            let proposal = Proposal(
                kind: options.entryKind, payload: [], term: options.term, call: pending,
                forward: options.isForwarded ? forward(pending, options) : nil, group: group)
            return (.client(.propose(proposal)), trace == nil ? group : nil)
        }
        guard offer == .accepted else { return call.fail(error(for: offer)) }
        let shared = call.group?.deadline
        if isNew, let shared { setDeadline(shared, options) }
        if shared?.timeout != options.timeout { setDeadline(call, options) }
        if isNew { batchDelay.delay { [mailbox] in mailbox.flush() } }
    }
}
