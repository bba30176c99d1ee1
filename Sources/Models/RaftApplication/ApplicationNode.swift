package import Logging
public import Raft

/// One member of a cluster that runs an ``Application``. While it leads, it gives entries their time and fires the timers.
///
/// Safe to use from any thread or task.
public final class ApplicationNode<Machine: Application>: Sendable {
    /// The node underneath, for its members, leadership, sessions, events and snapshots.
    public let raft: RaftNode<HostedApplication<Machine>>
    /// Waits for states of the application.
    public let state: ReplicatedState<Machine>
    let duties: Duties<Machine>
    let clock: NodeTime
    private let readerCheck: ReaderCheck<Machine>?
    let measurement = Locked(StateMeasurement())
    private struct Shutdown {
        /// Returns when the service group of the calling task shuts down, or the task is cancelled. Set by a service.
        let wait: @Sendable () async -> Void
    }
    private let shutdown = Locked<Shutdown?>(nil)

    /// - Parameters:
    ///   - loop: that of the node.
    ///   - watch: lets the simulator see what the node's clock is told.
    ///   - makeNode: creates the node, which is not started yet, with the completed configuration.
    package init(
        _ configuration: Configuration, on loop: any Loop, wallClock: @escaping @Sendable () -> LeaderTime,
        logger: Logger, watch: (any CommandClock) -> any CommandClock = { $0 },
        makeNode: (Configuration) throws(RaftError) -> RaftNode<HostedApplication<Machine>>
    ) throws(RaftError) {
        guard configuration.applicationVersion >= Machine.firstVersion else {
            throw RaftError(
                .invalidConfiguration,
                "\(Machine.self).firstVersion is \(Machine.firstVersion), above the applicationVersion \(configuration.applicationVersion); raise that in `configure`"
            )
        }
        let clock = NodeTime(of: configuration.id, loop, wallClock: wallClock)
        var configuration = configuration
        configuration.environment.isApplication = true
        configuration.environment.knowsAllWaiters = true
        let pressure = MessagePressure()
        let readerCheck = ReaderCheck<Machine>(configuration)
        configuration.environment.forwardCheck = ForwardCheck<HostedCommand<Machine.Command>> { entry, _, _ in
            switch entry.content {
            case .bare(let command), .command(let command, _, _):
                if let refusal = readerCheck?.refusal(of: command) { throw refusal }
                if let refusal = pressure.refusal(of: command, for: Machine.self) { throw refusal }
                return nil
            case .upkeep, .repair, .messages, .effects:
                return "only the leader fires timers, finishes effects and delivers messages"
            }
        }
        // Commands that travel in a group would get no time.
        configuration.usesFastPath = false
        configuration.environment.clocks = ClockExchange(for: watch(clock)) { wallClock().nanoseconds }
        let traces = configuration.tracer.map { EntryTraces($0) }
        configuration.tracer = traces
        self.clock = clock
        self.readerCheck = readerCheck
        raft = try makeNode(configuration)
        readerCheck?.attach(to: raft)
        if let actors = Machine.actorHooks {
            let waiters = StateWaiters(raft) { actors.recentChanges($0.application) }
            raft.attachment.withLock { $0 = waiters }
        }
        state = raft.state.part { $0.application }
        duties = Duties(
            raft, clock, configuration, pressure: pressure, readerCheck: readerCheck, traces: traces, logger: logger)
    }

    /// The current status of the node.
    public var status: NodeStatus { raft.status }

    /// Waits until this node knows a leader, which may be itself: see `RaftNode.untilLeader(within:)`.
    @discardableResult
    public func untilLeader(within timeout: Duration? = nil) async throws(RaftError) -> LeaderHint {
        try await raft.untilLeader(within: timeout)
    }

    // MARK: Commands

    /// Replicates a command, and returns its output once it is committed and applied. A follower forwards it, unless
    /// the options say `Forwarding.never`, or name a term in which this node must lead.
    ///
    /// - Throws: the errors of `RaftNode.propose(_:options:)`.
    @discardableResult
    public func propose(
        _ command: Machine.Command, options: ProposalOptions = ProposalOptions(forwarding: .toLeader())
    ) async throws(RaftError) -> Machine.Output {
        if let refusal = admissionRefusal(of: command) { throw refusal }
        var options = options
        if !options.isForwardingChosen, options.term == nil { options.forwarding = .toLeader() }
        return try await raft.propose(entry(command, for: nil), options: options).output(for: nil)
    }

    package func propose(
        _ command: Machine.Command, for caller: String?, options: ProposalOptions,
        completion: @escaping @Sendable (Result<Machine.Output, RaftError>) -> Void
    ) {
        if let refusal = admissionRefusal(of: command) { return completion(.failure(refusal)) }
        raft.proposeUncounted(entry(command, for: caller), options: options) { result in
            completion(Result { () throws(RaftError) in try result.get().output(for: caller) })
        }
    }

    /// Why a message must not enter the log: another release cannot decode it, or the parked ones leave no room. Nil if it may.
    package func admissionRefusal(of command: Machine.Command) -> RaftError? {
        readerCheck?.refusal(of: command, at: raft) ?? duties.receiver?.pressure.refusal(of: command, for: Machine.self)
    }

    package func outlineSubject(ofCommand bytes: ArraySlice<UInt8>) -> String? {
        try? MessageHead(of: bytes).outlineSubject()
    }

    /// Proposes a client's commands. The replies are the program's own outputs.
    package func propose(
        _ commands: [EncodedCommand], for caller: String?, options: ProposalOptions,
        encode: @escaping @Sendable (Machine.Output) -> [UInt8],
        completion: @escaping @Sendable ([EncodedReply]) -> Void
    ) {
        var (commands, envelope, front): ([EncodedCommand], [UInt8], [UInt8]) = (commands, [], [])
        Envelope.beginCommand(at: .unstamped, of: caller, in: &envelope)
        Envelope.beginOutput(for: caller, in: &front)
        for at in commands.indices {
            if mayBeBare(commands[at].requiredVersion), !commands[at].bytes.starts(with: Envelope.mark) {
                // Its output has no envelope either, and may begin like one.
                commands[at].takesStoredReply = false
            } else {
                commands[at].envelope = envelope
                commands[at].requiredVersion = max(commands[at].requiredVersion, Machine.firstVersion)
            }
        }
        raft.propose(commands, options: options) { output in
            Result { () throws(RaftError) in encode(try output.output(for: caller)) }
        } completion: { [front] replies in
            completion(
                replies.map { reply in
                    guard case .stored(let bytes) = reply, bytes.has(prefix: Envelope.mark) else { return reply }
                    guard bytes.has(prefix: front) else { return .failure(Envelope.foreignSession) }
                    return .stored(bytes[(bytes.startIndex + front.count)...])
                })
        }
    }

    /// Whether a command is written for members that still run the state machine which became this application.
    private func mayBeBare(_ requiredVersion: UInt32) -> Bool {
        let first = Machine.firstVersion
        return requiredVersion < first && raft.withStatus { $0.applicationVersion < first }
    }

    func entry(_ command: Machine.Command, for caller: String?) -> HostedCommand<Machine.Command> {
        let first = Machine.firstVersion
        if mayBeBare(command.requiredVersion) {
            var bytes: [UInt8] = []
            command.encode(into: &bytes)
            if !bytes.starts(with: Envelope.mark) {
                return HostedCommand(.bare(command), requiredVersion: command.requiredVersion)
            }
        }
        return HostedCommand(
            .command(command, .unstamped, caller: caller), requiredVersion: max(command.requiredVersion, first))
    }

    // MARK: The state

    /// Reads the application: see `RaftNode.read(_:timeout:_:)`.
    public func read<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil,
        _ body: @escaping @Sendable (borrowing Machine) throws -> Value
    ) async throws -> Value {
        try await raft.read(consistency, timeout: timeout) { try body($0.application) }
    }

    /// Waits until the state meets a condition: see `ReplicatedState.until(_:within:_:)`.
    @discardableResult
    public func until(
        _ consistency: ReadConsistency = .linearizable, within timeout: Duration? = nil,
        _ condition: @escaping @Sendable (borrowing Machine) -> Bool
    ) async throws(RaftError) -> LogIndex {
        try await state.until(consistency, within: timeout, condition)
    }

    /// A part of the state, and each change of it: see `ReplicatedState.changes(_:of:)`.
    public func changes<Value: Equatable & Sendable>(
        _ consistency: ReadConsistency = .linearizable, of part: @escaping @Sendable (borrowing Machine) -> Value
    ) -> AsyncThrowingStream<Observed<Value>, any Error> {
        state.changes(consistency, of: part)
    }

    /// Runs a task whenever this node leads and has caught up: see `RaftNode.whileLeader(_:)`.
    public func whileLeader(_ body: @escaping @Sendable (Term) async throws -> Void) async throws {
        try await endingAtShutdown { [raft] in try await raft.whileLeader(body) }
    }

    /// A service group stops its services one by one, so one that waited for the node to stop would wait for ever.
    func endingAtShutdown(_ body: @escaping @Sendable () async throws -> Void) async throws {
        guard let untilShutdown = shutdown.withLock({ $0 })?.wait else { return try await body() }
        try await withThrowingTaskGroup { group in
            group.addTask { try await body() }
            group.addTask { await untilShutdown() }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    // MARK: For hosts

    package func setShutdown(_ wait: @escaping @Sendable () async -> Void) {
        shutdown.withLock { $0 = Shutdown(wait: wait) }
    }

    /// - Returns: false if another one is set already.
    @discardableResult
    package func setPerformer(_ performer: EffectPerformer<Machine.Effect>?) -> Bool { duties.setPerformer(performer) }

    /// Offers the performer the effects that it has refused again.
    package func resumeEffects() { duties.resumeEffects() }

    /// Without one, only a node that holds all actors delivers their messages.
    package func setTransport(_ transport: any BatchTransport) {
        duties.receiver?.transport = transport
        duties.lookSoon()
    }

    package var batchReceiver: (any BatchReceiver)? { duties.receiver }

    /// Nil unless this node leads.
    package var agendaStatus: AgendaStatus? { duties.status }

    /// The application's metrics. Those of its duties are 0 unless this node leads.
    package var gauges: [String: Double] { duties.gauges.merging(stateSize?.gauges ?? [:]) { $1 } }
}
