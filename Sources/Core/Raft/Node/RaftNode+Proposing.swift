// The way of every command from its caller to the node's mailbox.

extension RaftNode {
    /// Makes one attempt to replicate a command, and returns its output once the command is committed and applied. Most
    /// programs call `write`, which repeats by itself.
    ///
    /// - Throws:
    ///   - ``RaftError/Code/notLeader``, ``RaftError/Code/overloaded``, ``RaftError/Code/tooLarge``,
    ///     ``RaftError/Code/stopped``: the command had no effect.
    ///   - ``RaftError/Code/corrupt``: the command cannot be decoded from its own encoding. It had no effect.
    ///   - ``RaftError/Code/unsupportedByMembers``: some member may be unable to apply it. It had no effect.
    ///   - ``RaftError/Code/outcomeUnknown``, ``RaftError/Code/cancelled``: the command may have been applied; see
    ///     ``RaftError/outcome``.
    ///   - For a timeout, ``RaftError/Code/deadlineExceeded``. For a term, ``RaftError/Code/leaderChanged``. For forwarding,
    ///     ``RaftError/Code/notAuthorized``, and ``RaftError/Code/replyDropped`` if the output is too large.
    ///   - ``RaftError/Code/invalidConfiguration`` for forwarding, if the output cannot be encoded.
    @discardableResult
    public func propose(
        _ command: Machine.Command, options: ProposalOptions = ProposalOptions()
    ) async throws(RaftError) -> Machine.Output {
        if let engine { return try await engine.propose(command, options: options) }
        var opensBatch = false
        let call = join(command, options.fenced(for: mailbox), opensBatch: &opensBatch)
        if opensBatch { closeBatchSoon() }
        await call.untilEnded()
        return try output(of: call)
    }

    /// Like ``propose(_:options:)``, without a task. `completion` is called once: with an output of this leader on the state
    /// machine's loop, otherwise on any thread.
    package func propose(
        _ command: Machine.Command, options: ProposalOptions = ProposalOptions(),
        completion: @escaping @Sendable (Result<Machine.Output, RaftError>) -> Void
    ) {
        if let engine { return engine.propose(command, for: nil, options: options, completion: completion) }
        let call = pendingCallType.init(completion)
        call.count(in: writeCounter)
        post(command, options, call)
    }

    /// Proposes several commands in this order, and returns their results in the same order.
    ///
    /// The commands are independent: other callers' commands may come between them, and a later one may succeed after
    /// an earlier one was refused.
    ///
    /// The timeout in `options` is for all commands together. If a leader refuses one command because of the term, it
    /// also refuses all that follow. With forwarding, all fail with
    /// ``RaftError/Code/invalidConfiguration``.
    public func propose(
        all commands: [Machine.Command], options: ProposalOptions = ProposalOptions()
    ) async -> [Result<Machine.Output, RaftError>] {
        guard !options.encodesOutput else {
            let error = RaftError(
                .invalidConfiguration, "a batch has no session and is not forwarded; propose its commands one by one")
            writeCounter?.fail(error, count: commands.count)
            return commands.map { _ in .failure(error) }
        }
        let options = options.fenced(for: mailbox)
        if let engine { return await engine.propose(all: commands, options: options) }
        var opensBatch = false
        let calls = commands.map { join($0, options, opensBatch: &opensBatch) }
        if opensBatch { closeBatchSoon() }
        var results: [Result<Machine.Output, RaftError>] = []
        results.reserveCapacity(calls.count)
        for call in calls {
            await call.untilEnded()
            do { results.append(.success(try output(of: call))) } catch { results.append(.failure(error)) }
        }
        return results
    }

    /// Like ``propose(_:options:completion:)``, for a command that is not one of the program's own calls: see ``CallCounter``.
    /// It does not wait behind those.
    package func proposeUncounted(
        _ command: Machine.Command, options: ProposalOptions,
        completion: @escaping @Sendable (Result<Machine.Output, RaftError>) -> Void
    ) {
        post(command, options.taking(.urgent), pendingCallType.init(completion))
    }

    private func post(_ command: Machine.Command, _ options: ProposalOptions, _ call: PendingCall) {
        let payload: [UInt8]
        do { payload = try encode(command, options) } catch { return call.fail(error) }
        post(payload: payload, options, call)
    }

    /// Like ``propose(_:options:completion:)``, for the bytes of a command that every version can decode.
    ///
    /// - Parameter payload: begins with the session of `options`, if there is one.
    package func propose(
        payload: [UInt8], options: ProposalOptions,
        completion: @escaping @Sendable (Result<Machine.Output, RaftError>) -> Void
    ) {
        let call = pendingCallType.init(completion)
        do throws(RaftError) {
            try check(options, requiredVersion: 0)
            try check(payloadBytes: payload.count)
        } catch {
            return call.fail(error)
        }
        post(payload: payload, options, call)
    }

    @inline(__always)
    private func post(payload: [UInt8], _ options: ProposalOptions, _ call: PendingCall) {
        assert(engine == nil, "encoded commands go to the engine, or to the node underneath")
        if let refusal = refusal(ofHeld: payload, options) { return call.fail(refusal) }
        call.trace = trace(options)
        let proposal = Proposal(
            kind: options.entryKind, payload: payload, term: options.term, call: call,
            forward: options.isForwarded ? forward(call, options) : nil, turn: options.turn, timeout: options.timeout)
        offer(.client(.propose(proposal)), call)
        if options.timeout != nil { setDeadline(call, options) }
    }

    /// Nil unless the command has trapped a member.
    @inline(__always)
    func refusal(ofHeld payload: [UInt8], _ options: ProposalOptions) -> RaftError? {
        guard let traps, traps.hasQuarantines else { return nil }
        let start = options.session == nil ? 0 : SessionRequest.headerSize
        return traps.refusal(of: payload.dropFirst(start), for: Machine.self)
    }

    @inline(never)
    private func forward(_ call: PendingCall, _ options: ProposalOptions) -> ForwardCall? {
        guard let outputCodec else { return nil }
        return options.forwarding.forward(
            call, decodedBy: outputCodec, deadline: options.timeout.map { loop.now + $0.bounded })
    }

    func setDeadline(_ call: PendingCall, _ options: ProposalOptions) {
        deadlines.add(call, within: options.timeout, "there was no result", outcome: .unknown)
    }

    /// Checks and encodes a command.
    func encode(_ command: Machine.Command, _ options: ProposalOptions) throws(RaftError) -> [UInt8] {
        try check(options, requiredVersion: command.requiredVersion)
        var payload: [UInt8] = []
        options.session?.encode(into: &payload)
        return try encode(command, after: consume payload)
    }

    /// Throws if the command is too large, or cannot be decoded again.
    @inline(__always)
    func encode(_ command: Machine.Command, after header: consuming [UInt8]) throws(RaftError) -> [UInt8] {
        var payload = consume header
        let front = payload.count
        command.encode(into: &payload)
        try check(payloadBytes: payload.count)
        guard !command.isCertainlyDecodable else { return payload }
        let rules = gate.codingMode
        let outerRules = rules.enter()
        defer { rules.leave(to: outerRules) }
        do { _ = try Machine.Command(decoding: payload[front...]) } catch {
            throw RaftError(undecodable: Machine.Command.self, error, byteCount: payload.count)
        }
        return payload
    }

    @inline(__always)
    func check(_ options: ProposalOptions, requiredVersion: UInt32) throws(RaftError) {
        if options.encodesOutput, outputCodec == nil { throw OutputCodec<Machine.Output>.missing }
        try check(timeout: options.timeout, requiredVersion: requiredVersion)
    }

    @inline(__always)
    func check(timeout: Duration?, requiredVersion: UInt32) throws(RaftError) {
        if let timeout, timeout <= .zero {
            throw RaftError(.deadlineExceeded, "the deadline passed before the command was proposed")
        }
        if requiredVersion > 0, let refusal = refusal(ofVersion: requiredVersion) { throw refusal }
    }

    @inline(__always)
    package func check(payloadBytes count: Int) throws(RaftError) {
        guard count <= settings.maximumCommandBytes else {
            throw RaftError(
                .tooLarge,
                "a command of \(count) bytes is above the limit of \(settings.maximumCommandBytes) (maximumCommandBytes)"
            )
        }
    }

    /// The trace that a command belongs to, if it is sampled.
    @inline(__always)
    func trace(_ options: ProposalOptions) -> TracedCall? { hasTracer ? sampledTrace(options) : nil }

    @inline(never)
    private func sampledTrace(_ options: ProposalOptions) -> TracedCall? {
        guard let span = options.trace ?? settings.tracer?.currentSpan, span.isSampled else { return nil }
        return TracedCall(span, since: loop.now)
    }
}

extension RaftError {
    /// The error for a command that cannot be decoded from its own encoding.
    @inline(never)
    package init(undecodable type: Any.Type, _ error: any Error, byteCount: Int) {
        if let error = error as? UnencodableValue {
            self.init(
                .corrupt,
                "the command cannot be encoded, and is not proposed: \(error.reason). Correct the value in \(type)")
        } else {
            self.init(
                .corrupt,
                "the command cannot be decoded from the \(byteCount) bytes that it was encoded to, and was not proposed: \(error). It would stop every member; correct the command or the encoding of \(type)"
            )
        }
    }
}
