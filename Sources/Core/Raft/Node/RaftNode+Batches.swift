// The commands that a client has sent together. They pass through the node as one proposal with one buffer and one call,
// and are answered together. Each has an entry and a result of its own.

extension RaftNode {
    /// Proposes commands in this order, and reports their results in the same order.
    ///
    /// - Parameters:
    ///   - options: apply to all commands, except for the session.
    ///   - encode: for outputs that are not stored.
    ///   - completion: called once, on any thread.
    package func propose(
        _ commands: [EncodedCommand], options: ProposalOptions,
        encode: @escaping @Sendable (Machine.Output) -> Result<[UInt8], RaftError>,
        completion: @escaping @Sendable ([EncodedReply]) -> Void
    ) {
        assert(engine == nil, "encoded commands go to the engine, or to the node underneath")
        guard !commands.isEmpty else { return completion([]) }
        let batch = batchCallType.init(
            count: commands.count, takesStored: commands[0].takesStoredReply, encode: encode, completion: completion)
        var commands = commands
        let parts = layOut(&commands, options, refusingThrough: batch)
        let messages = parts.map { part in
            let call = batch.part(part.positions, takesStored: part.takesStoredReply)
            call.trace = part.trace
            call.entry = part.entry
            var proposal = part.proposal(of: commands, term: options.term, call: call)
            proposal.forward = forwardBatch(call, options)
            proposal.turn = options.turn
            proposal.timeout = options.timeout
            return Message.client(.propose(proposal))
        }
        let (count, rest) = mailbox.offer(all: messages) { $0.callCount }
        for case .client(.propose(let proposal)) in messages[..<count] { setDeadline(proposal.call, options) }
        for case .client(.propose(let proposal)) in messages[count...] { proposal.call.fail(error(for: rest)) }
    }

    private func layOut(
        _ commands: inout [EncodedCommand], _ options: ProposalOptions, refusingThrough batch: PendingCall
    ) -> [BatchLayout.Part] {
        var layout = BatchLayout(limits: batchLimits(for: options))
        var own = options
        // Checking a version locks the node's status, so each is checked only once.
        var allowedVersion: UInt32 = 0
        for position in commands.indices {
            let command = commands[position]
            own.trace = command.trace ?? options.trace
            do throws(RaftError) {
                let version = command.requiredVersion > allowedVersion ? command.requiredVersion : 0
                try check(timeout: options.timeout, requiredVersion: version)
                allowedVersion = max(allowedVersion, command.requiredVersion)
                try check(command)
                if let key = command.key { commands[position].key = try admit(key, in: command.session) }
                layout.add(command, at: position, trace: trace(own))
            } catch {
                batch.part(at: position).fail(error)
            }
        }
        return layout.parts
    }

    private func check(_ command: EncodedCommand) throws(RaftError) {
        try check(payloadBytes: command.payloadBytes)
        guard let traps, traps.hasQuarantines else { return }
        // What hangs is the code that admits a client's command, which has run by now.
        let bytes = command.envelope[...] + command.bytes
        if let refusal = traps.refusal(of: bytes, for: Machine.self, ignoresHangs: true) { throw refusal }
    }

    func forwardBatch(_ call: BatchCall<Machine.Output>, _ options: ProposalOptions) -> ForwardCall? {
        guard case .toLeader(let caller) = options.forwarding else { return nil }
        return ForwardCall(caller, deadline: options.timeout.map { loop.now + $0.bounded }) { [outputCodec] in
            try call.succeed(forwarded: $0, at: $1, decodedBy: outputCodec)
        }
    }
}
