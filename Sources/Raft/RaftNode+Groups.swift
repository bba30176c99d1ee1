// How the commands of tasks join a ``CommandGroup``, and how their callers read the answers.

extension RaftNode {
    /// Like ``propose(_:)``. Inlined, because each asynchronous call allocates a frame.
    @inline(__always)
    func output(of command: Machine.Command, _ options: WriteOptions) async throws(RaftError) -> Machine.Output {
        guard options.request == nil, options.forward == nil else { return try await ownOutput(of: command, options) }
        let call = GroupedCall(count: 1, queue: AnsweredTasks.ofCurrentTask)
        offer(try encode(command, options), splits: [], call, options, trace: trace(options))
        if options.timeout != nil { setDeadline(call.makeDeadline(), options) }
        await call.untilEnded()
        return try output(0, of: call)
    }

    /// Proposes commands in this order, and reports their results in the same order.
    @usableFromInline
    func propose(
        _ commands: [Machine.Command], _ term: Term?, _ timeout: Duration?, success: (Machine.Output) -> Void,
        failure: (RaftError) -> Void
    ) async {
        for call in offer(commands, WriteOptions(term: term, timeout: timeout)) {
            await call.untilEnded()
            for number in 0..<call.count {
                do { success(try output(number, of: call)) } catch { failure(error) }
            }
        }
    }

    private func output(_ number: Int, of call: GroupedCall) throws(RaftError) -> Machine.Output {
        guard let group = call.group, call.position + number < group.answeredCount else { throw call.error }
        return unsafeDowncast(group, to: groupType).output(at: call.position + number)
    }

    /// Offers the commands in parts that fit into a group, so that the node works on the first while the others are
    /// encoded. Returns a call for each part, and for each command that cannot be proposed.
    private func offer(_ commands: [Machine.Command], _ options: WriteOptions) -> [GroupedCall] {
        let queue = AnsweredTasks.ofCurrentTask
        let trace = trace(options)
        var calls: [GroupedCall] = []
        var (payloads, ends): ([UInt8], [Int]) = ([], [])
        ends.reserveCapacity(min(commands.count, groupLimits.count))
        func offerPart() {
            guard !ends.isEmpty else { return }
            let call = GroupedCall(count: ends.count, queue: queue)
            ends.removeLast()
            offer(payloads, splits: ends, call, options, trace: trace)
            calls.append(call)
            payloads = []
            ends.empty()
        }
        for position in 0..<commands.count {
            do {
                let payload = try encode(commands[position], options)
                let fits = groupLimits.allow(count: ends.count + 1, payloadBytes: payloads.count + payload.count)
                if !fits || trace != nil { offerPart() }
                if payloads.isEmpty { payloads = payload } else { payloads.append(contentsOf: payload) }
                ends.append(payloads.count)
            } catch {
                offerPart()
                calls.append(GroupedCall(count: 1, queue: queue))
                calls[calls.count - 1].fail(error)
            }
        }
        offerPart()
        if options.timeout != nil {
            for call in calls where !call.hasEnded { setDeadline(call.makeDeadline(), options) }
        }
        return calls
    }

    /// Adds the commands of one call to the group at the end of the mailbox, or else to a new group. A traced command
    /// gets a group of its own.
    private func offer(
        _ payloads: [UInt8], splits: [Int], _ call: GroupedCall, _ options: WriteOptions, trace: TracedCall?
    ) {
        let (offer, isNew) = mailbox.offer(count: call.count) { group in
            guard trace == nil, group.term == options.term, group.queue?.toOpaque() == call.queue?.toOpaque(),
                groupLimits.allow(count: group.count + call.count, payloadBytes: group.payloadBytes + payloads.count)
            else { return false }
            group.add(payloads, splits: splits, for: call)
            return true
        } orHoldBack: {
            let group = groupType.init(term: options.term, queue: call.queue)
            group.add(payloads, splits: splits, for: call)
            let pending = groupCallType.init(group)
            pending.trace = trace
            let proposal = Proposal(payload: [], term: options.term, call: pending, group: group)
            return (.propose(proposal), trace == nil ? group : nil)
        }
        guard offer == .accepted else { return call.fail(error(for: offer)) }
        if isNew, let group = call.group {
            if let queue = call.queue { queue.takeUnretainedValue().adopt(group, in: mailbox) } else { mailbox.flush() }
        }
    }
}
