// The commands that a client has sent together. They reach the node in one step and are answered in one. In between, each
// is an ordinary proposal, so that a refusal, a skipped entry or an election can end one without the others.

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
        guard !commands.isEmpty else { return completion([]) }
        let (batch, callType) = (PendingBatch(count: commands.count, completion), PendingReply<Machine.Output>.self)
        var (messages, calls): ([Message], [PendingCall]) = ([], [])
        messages.reserveCapacity(commands.count)
        calls.reserveCapacity(commands.count)
        for (position, command) in commands.enumerated() {
            let call = callType.init(batch, position, takesStored: command.takesStoredReply, encode)
            do throws(RaftError) {
                messages.append(.propose(try proposal(of: command, options, call)))
                calls.append(call)
            } catch {
                call.fail(error)
            }
        }
        guard !calls.isEmpty else { return }
        let deadline = BatchDeadline(calls)
        batch.endWith(deadline)
        let (count, rest) = mailbox.offer(all: messages)
        for call in calls[count...] { call.fail(error(for: rest)) }
        setDeadline(deadline, options)
    }

    private func proposal(
        of command: EncodedCommand, _ options: ProposalOptions, _ call: PendingReply<Machine.Output>
    ) throws(RaftError) -> Proposal {
        var options = options
        options.session = command.session
        if let trace = command.trace { options.trace = trace }
        try check(options, requiredVersion: command.requiredVersion)
        if let feature = command.requiredFeature { try handle.admit(feature) }
        let start = command.session == nil ? 0 : SessionRequest.headerSize
        let byteCount = start + command.envelope.count + command.bytes.count
        try check(payloadBytes: byteCount)
        var payload: [UInt8] = []
        payload.reserveCapacity(byteCount)
        command.session?.encode(into: &payload)
        payload += command.envelope
        payload += command.bytes
        // What hangs is the code that admits a client's command, which has run by now.
        if let refusal = traps?.refusal(of: payload[start...], for: Machine.self, ignoresHangs: true) {
            throw refusal
        }
        call.trace = trace(options)
        return Proposal(
            kind: command.session == nil ? .command : .sessionCommand, payload: payload, term: options.term, call: call,
            forward: forward(call, options))
    }

    private func forward(_ call: PendingReply<Machine.Output>, _ options: ProposalOptions) -> ForwardCall? {
        guard case .toLeader(let caller) = options.forwarding else { return nil }
        return ForwardCall(caller, deadline: options.timeout.map { loop.now + $0 }) { bytes in
            guard !call.succeed(stored: bytes), let codec = OutputCodec<Machine.Output>.found else { return }
            call.succeed(try codec.decode(bytes))
        }
    }
}

/// Collects the results of a batch, from any thread.
private final class PendingBatch: Sendable {
    private struct State {
        var replies: [EncodedReply]
        var missingCount: Int
        var completion: (@Sendable ([EncodedReply]) -> Void)?
        /// Weak, because it holds the calls, which hold the batch.
        weak var deadline: BatchDeadline?
    }
    private let state: Locked<State>

    init(count: Int, _ completion: @escaping @Sendable ([EncodedReply]) -> Void) {
        let replies = [EncodedReply](repeating: .stored([]), count: count)
        state = Locked(State(replies: replies, missingCount: count, completion: completion))
    }

    func endWith(_ deadline: BatchDeadline) { state.withLock { $0.deadline = deadline } }

    /// Call it once for each position.
    func set(_ reply: EncodedReply, at position: Int) {
        let complete = state.withLock { state -> State? in
            state.replies[position] = reply
            state.missingCount -= 1
            // The node may keep a settled call for a while.
            return state.missingCount > 0 ? nil : exchange(&state, with: State(replies: [], missingCount: 0))
        }
        guard let complete else { return }
        complete.deadline?.end()
        complete.completion?(complete.replies)
    }
}

/// Stands for all calls of a batch among the node's deadlines.
private final class BatchDeadline: PendingCall, @unchecked Sendable {
    // @unchecked: see the superclass. Only the thread that has claimed it uses `calls`.
    private var calls: [PendingCall]

    init(_ calls: [PendingCall]) { self.calls = calls }

    func end() { if claim() { calls = [] } }
    override func failed(_ error: RaftError) { for call in exchange(&calls, with: []) { call.fail(error) } }
}

private final class PendingReply<Output: Sendable>: TypedCall<Output>, @unchecked Sendable {
    // @unchecked: see the superclass.
    typealias Encode = @Sendable (Output) -> Result<[UInt8], RaftError>

    private let batch: PendingBatch
    private let position: Int
    private let takesStored: Bool
    private let encode: Encode

    init(_ batch: PendingBatch, _ position: Int, takesStored: Bool, _ encode: @escaping Encode) {
        (self.batch, self.position, self.takesStored) = (batch, position, takesStored)
        self.encode = encode
    }

    override func succeed(stored bytes: [UInt8]) -> Bool {
        if takesStored, claim() { batch.set(.stored(bytes[...]), at: position) }
        return takesStored
    }

    override func succeed(_ output: Output) {
        if claim() { batch.set(.unencoded { [encode] in encode(output) }, at: position) }
    }

    override func failed(_ error: RaftError) { batch.set(.failure(error), at: position) }
}
