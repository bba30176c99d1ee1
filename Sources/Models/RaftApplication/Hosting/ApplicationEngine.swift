package import Logging
package import Raft

/// Runs a ``ReplicatedApplication`` on a node. While the node leads, it gives entries their time and fires the timers.
///
/// Safe to use from any thread or task.
package final class ApplicationEngine<Machine: ReplicatedApplication>: NodeEngine {
    package let raft: RaftNode<HostedApplication<Machine>>
    package let state: ReplicatedState<Machine>
    /// Nil for an application without events.
    package let eventFeed: EventFeed?
    let scheduler: LeaderScheduler<Machine>
    let clock: NodeTime
    private let readerCheck: ReaderCheck<Machine>?
    let measurement = Locked(StateMeasurement())

    package convenience init(
        _ configuration: Configuration, on loop: any Loop, wallClock: @escaping @Sendable () -> Duration,
        logger: Logger, makeNode: (Configuration) throws(RaftError) -> RaftNode<HostedApplication<Machine>>
    ) throws(RaftError) {
        try self.init(
            configuration, on: loop, leaderTime: { LeaderTime(sinceEpoch: wallClock()) }, logger: logger,
            makeNode: makeNode)
    }

    /// - Parameters:
    ///   - loop: that of the node.
    ///   - watch: lets the simulator see what the node's clock is told.
    ///   - makeNode: creates the node, which is not started yet, with the completed configuration.
    package init(
        _ configuration: Configuration, on loop: any Loop, leaderTime wallClock: @escaping @Sendable () -> LeaderTime,
        logger: Logger, watch: (any CommandClock) -> any CommandClock = { $0 },
        makeNode: (Configuration) throws(RaftError) -> RaftNode<HostedApplication<Machine>>
    ) throws(RaftError) {
        guard configuration.applicationVersion >= Machine.firstVersion else {
            throw RaftError(
                .invalidConfiguration,
                "\(Machine.self).firstVersion is \(Machine.firstVersion), above the applicationVersion \(configuration.applicationVersion); raise that in `configure`"
            )
        }
        guard OutputCodec<Machine.Output>.found != nil else { throw OutputCodec<Machine.Output>.missing }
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
        configuration.environment.clocks = ClockExchange(for: watch(clock)) { wallClock().nanoseconds }
        configuration.environment.seeder = EntrySeeder(secretNumber: configuration.environment.secretNumber)
        let traces = configuration.tracer.map { EntryTraces($0) }
        configuration.tracer = traces
        self.clock = clock
        self.readerCheck = readerCheck
        raft = try makeNode(configuration)
        readerCheck?.attach(to: raft)
        if let actors = Machine.actorHooks {
            let waiters = StateWaiters(raft) { actors.recentChanges($0.application) }
            raft.stateWaiters.withLock { $0 = waiters }
        }
        state = raft.state.part { $0.application }
        eventFeed = EventFeed(of: raft)
        scheduler = LeaderScheduler(
            raft, clock, configuration, pressure: pressure, readerCheck: readerCheck, traces: traces, logger: logger)
    }

    package static func replicating(_ machine: sending Machine) -> sending HostedApplication<Machine> {
        HostedApplication(machine)
    }

    package static func read<Value>(
        _ machine: borrowing HostedApplication<Machine>, _ body: (borrowing Machine) -> Value
    ) -> Value {
        body(machine.application)
    }

    package static func outline(
        initial: HostedApplication<Machine>?, version: UInt32, build: String, start: ReleaseOutline.Start
    ) -> ReleaseOutline {
        ReleaseOutline(
            application: Machine.self, initial: initial?.application, version: version, build: build, start: start)
    }

    package func makeProgramNode() -> RaftNode<Machine> { RaftNode(over: self) }

    // MARK: Commands

    /// Why a message must not enter the log: another release cannot decode it, or the parked ones leave no room. Nil if it may.
    package func admissionRefusal(of command: Machine.Command) -> RaftError? {
        readerCheck?.refusal(of: command, at: raft)
            ?? scheduler.receiver?.pressure.refusal(of: command, for: Machine.self)
    }

    package func outlineSubject(ofCommand bytes: ArraySlice<UInt8>) -> String? {
        try? MessageHead(of: bytes).outlineSubject()
    }

    package func propose(
        _ commands: [EncodedCommand], for caller: String?, options: ProposalOptions,
        encode: @escaping @Sendable (Machine.Output) -> [UInt8],
        completion: @escaping @Sendable ([EncodedReply]) -> Void
    ) {
        var commands = commands
        var envelope: [UInt8] = []
        var front: [UInt8] = []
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

    package func entry(_ command: Machine.Command, for caller: String?) -> HostedCommand<Machine.Command> {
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

    package func output(in output: HostedOutput<Machine.Output>, for caller: String?) throws(RaftError)
        -> Machine.Output
    {
        try output.output(for: caller)
    }

    // MARK: For hosts

    /// - Returns: false if another one is set already.
    @discardableResult
    package func setPerformer(_ performer: EffectPerformer<Machine.Effect>?) -> Bool {
        scheduler.setPerformer(performer)
    }

    /// Offers the performer the effects that it has refused again.
    package func resumeEffects() { scheduler.resumeEffects() }

    /// Without one, only a node that holds all actors delivers their messages.
    package func setTransport(_ transport: any BatchTransport) {
        scheduler.receiver?.transport = transport
        scheduler.pollSoon()
    }

    package var batchReceiver: (any BatchReceiver)? { scheduler.receiver }

    /// Nil unless this node leads.
    package var agendaStatus: AgendaStatus? { scheduler.status }

    /// The application's metrics. Those of its scheduler are 0 unless this node leads.
    package var gauges: [String: Double] {
        scheduler.gauges.merging(stateSize?.gauges ?? [:]) { $1 }.merging(
            raft.sessionCounts.keyGauges, uniquingKeysWith: +)
    }
}

extension RaftNode where Machine: ReplicatedApplication {
    /// Every node of an application has this engine: see `engineChoice`.
    package var applicationEngine: ApplicationEngine<Machine> { engine as! ApplicationEngine<Machine> }
}
