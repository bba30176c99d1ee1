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
    private let clock: NodeTime

    /// - Parameters:
    ///   - loop: that of the node.
    ///   - makeNode: creates the node, which is not started yet, with the completed configuration.
    package init(
        _ configuration: Configuration, on loop: any Loop, wallClock: @escaping @Sendable () -> LeaderTime,
        logger: Logger,
        makeNode: (Configuration) throws(RaftError) -> RaftNode<HostedApplication<Machine>>
    ) throws(RaftError) {
        guard configuration.applicationVersion >= Machine.firstVersion else {
            throw RaftError(
                .invalidConfiguration,
                "\(Machine.self).firstVersion is \(Machine.firstVersion), above the applicationVersion \(configuration.applicationVersion); raise that in `configure`"
            )
        }
        let clock = NodeTime(loop, wallClock: wallClock)
        var configuration = configuration
        configuration.codesValues = true
        configuration.amendForwarded = { Envelope.setTime(clock.time(), in: &$0, at: $1) }
        self.clock = clock
        raft = try makeNode(configuration)
        state = raft.state.part { $0.application }
        duties = Duties(raft, clock, maximumCommandBytes: configuration.maximumCommandBytes, logger: logger)
    }

    /// The current status of the node.
    public var status: NodeStatus { raft.status }

    /// Waits until this node knows a leader, which may be itself: see ``RaftNode/untilLeader(within:)``.
    @discardableResult
    public func untilLeader(within timeout: Duration? = nil) async throws(RaftError) -> LeaderHint {
        try await raft.untilLeader(within: timeout)
    }

    // MARK: Commands

    /// Replicates a command, and returns its output once it is committed and applied. By default a follower forwards it.
    ///
    /// - Throws: the errors of ``RaftNode/propose(_:options:)``.
    @discardableResult
    public func propose(
        _ command: Machine.Command, options: ProposalOptions = ProposalOptions(forwarding: .toLeader())
    ) async throws(RaftError) -> Machine.Output {
        try await raft.propose(entry(command, for: nil), options: options).output(for: nil)
    }

    package func propose(
        _ command: Machine.Command, for caller: String?, options: ProposalOptions,
        completion: @escaping @Sendable (Result<Machine.Output, RaftError>) -> Void
    ) {
        raft.propose(entry(command, for: caller), options: options) { result in
            completion(Result { () throws(RaftError) in try result.get().output(for: caller) })
        }
    }

    private func entry(_ command: Machine.Command, for caller: String?) -> HostedCommand<Machine.Command> {
        let first = Machine.firstVersion
        if command.requiredVersion < first, raft.withStatus({ $0.applicationVersion < first }) {
            var bytes: [UInt8] = []
            command.encode(into: &bytes)
            if !bytes.starts(with: Envelope.mark) {
                return HostedCommand(.bare(command), requiredVersion: command.requiredVersion)
            }
        }
        return HostedCommand(
            .command(command, clock.time(), caller: caller), requiredVersion: max(command.requiredVersion, first))
    }

    // MARK: The state

    /// Reads the application: see ``RaftNode/read(_:timeout:_:)``.
    public func read<Value: Sendable>(
        _ consistency: ReadConsistency = .linearizable, timeout: Duration? = nil,
        _ body: @escaping @Sendable (borrowing Machine) throws -> Value
    ) async throws -> Value {
        try await raft.read(consistency, timeout: timeout) { try body($0.application) }
    }

    /// Waits until the state meets a condition: see ``ReplicatedState/until(_:within:_:)``.
    @discardableResult
    public func until(
        _ consistency: ReadConsistency = .linearizable, within timeout: Duration? = nil,
        _ condition: @escaping @Sendable (borrowing Machine) -> Bool
    ) async throws(RaftError) -> LogIndex {
        try await state.until(consistency, within: timeout, condition)
    }

    /// A part of the state, and each change of it: see ``ReplicatedState/changes(_:of:)``.
    public func changes<Value: Equatable & Sendable>(
        _ consistency: ReadConsistency = .linearizable, of part: @escaping @Sendable (borrowing Machine) -> Value
    ) -> AsyncThrowingStream<Observed<Value>, any Error> {
        state.changes(consistency, of: part)
    }

    /// Runs a task whenever this node leads and has caught up: see ``RaftNode/whileLeader(_:)``.
    public func whileLeader(_ body: @escaping @Sendable (Term) async throws -> Void) async throws {
        try await raft.whileLeader(body)
    }

    // MARK: For hosts

    /// - Returns: false if another one is set already.
    @discardableResult
    package func setPerformer(_ performer: EffectPerformer<Machine.Effect>?) -> Bool { duties.setPerformer(performer) }

    /// The application's metrics. Those of timers and effects are 0 unless this node leads.
    package var gauges: [String: Double] { duties.gauges }
}
