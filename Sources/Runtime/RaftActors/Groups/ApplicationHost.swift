/// A process's replicas of many groups that each run an `Application`: see
/// ``withRaftHost(id:directory:listen:tls:hosts:options:clients:configure:logger:application:_:)``.
public final class ApplicationHost<Machine: Application>: Sendable {
    private struct Effects {
        let runner: EffectRunner
        let refusal: @Sendable (Machine.Effect) -> RaftError?
        let perform: @Sendable (String, Machine.Effect, EffectID, EffectAttempt) async throws -> Void
    }

    /// The host underneath, for its status, and to move, delete and recover groups.
    public let raft: RaftHost<HostedApplication<Machine>>
    private let replicas: LocalReplicas<ApplicationNode<Machine>>
    /// Performers are set under this lock, so that a replica that begins meanwhile gets the current one.
    private let effects = Locked<Effects?>(nil)
    private let transport = Locked<(any BatchTransport)?>(nil)

    /// Call it before the host starts.
    init(_ server: GroupServer<ApplicationNode<Machine>>) {
        (raft, replicas) = (RaftHost(server), server.replicas)
        replicas.onNew.set { [effects, transport] name, node in
            effects.withLock { Self.give($0, to: node, of: name) }
            if let transport = transport.withLock({ $0 }) { node.setTransport(transport) }
        }
    }

    func setTransport(_ new: any BatchTransport) {
        transport.withLock { $0 = new }
        for node in replicas.all.valuesByKey { node.setTransport(new) }
    }

    /// The id of this host, which is that of its node in every group.
    public var id: NodeID { raft.id }

    /// Creates a group, unless it exists: see ``RaftHost/create(_:on:timeout:)``.
    public func create(_ name: String, on hosts: [NodeID], timeout: Duration = .seconds(30)) async throws(RaftError) {
        try await raft.create(name, on: hosts, timeout: timeout)
    }

    /// Returns this host's replica of a group: see ``RaftHost/group(_:)``.
    ///
    /// Replicas compare their states only while their group is awake, so a quiescent group is compared at its next
    /// call.
    public func group(_ name: String) throws(RaftError) -> ApplicationNode<Machine> {
        guard let node = replicas[name] else { throw raft.absence(of: name) }
        return node
    }

    /// Returns a client for a group on any host: see ``RaftHost/client(of:)``. Its commands have no caller.
    public func client(of name: String) -> ClusterClient<Machine> { ClusterClient(raft.client, group: name) }

    /// Runs the effects of every group that this host leads, as `ApplicationNode.performEffects` does for one. Call it on
    /// every host, instead of that method. Returns when the task is cancelled or the host stops.
    ///
    /// - Parameters:
    ///   - maximumConcurrent: how many attempts of each queue in each group may run at once.
    ///   - timeout: after this time an attempt is cancelled, and then repeated.
    ///   - perform: does the work. An effect's id is unique only together with the name of its group.
    /// - Throws: `RaftError.Code.invalidConfiguration` for a limit that is not above zero, or a second call at once.
    public func performEffects(
        maximumConcurrent: Int = 16, timeout: Duration = .seconds(60),
        _ perform: @escaping @Sendable (_ group: String, Machine.Effect, EffectID, EffectAttempt) async throws -> Void
    ) async throws(RaftError) {
        try await performEffects(maximumConcurrent: maximumConcurrent, timeout: timeout, refusal: { _ in nil }, perform)
    }

    /// - Parameter refusal: why an effect has to wait until ``resumeEffects()``. Waiting uses up no attempts.
    func performEffects(
        maximumConcurrent: Int, timeout: Duration, refusal: @escaping @Sendable (Machine.Effect) -> RaftError?,
        _ perform: @escaping @Sendable (_ group: String, Machine.Effect, EffectID, EffectAttempt) async throws -> Void
    ) async throws(RaftError) {
        let router = raft.client.client
        let runner = try EffectRunner(maximumConcurrent: maximumConcurrent, timeout: timeout, executor: router.executor)
        {
            [clock = router.clock] in try await clock.waitOut($0)
        }
        guard set(Effects(runner: runner, refusal: refusal, perform: perform)) else {
            throw RaftError(.invalidConfiguration, "performEffects is already running on this host; call it once")
        }
        await runner.run {
            try? await raft.wait { _ in }
            endEffects()
        }
    }

    /// Begins no further attempt, and gives up no effect. Running attempts go on.
    package func endEffects() { _ = set(nil) }

    func resumeEffects() {
        for node in replicas.all.valuesByKey { node.resumeEffects() }
    }

    /// - Returns: false if others are set already.
    private func set(_ new: Effects?) -> Bool {
        effects.withLock { effects in
            guard new == nil || effects == nil else { return false }
            effects = new
            for (name, node) in replicas.all.sorted(by: { $0.key < $1.key }) { Self.give(new, to: node, of: name) }
            return true
        }
    }

    private static func give(_ effects: Effects?, to node: ApplicationNode<Machine>, of name: String) {
        let performer: EffectPerformer<Machine.Effect>? = effects.map { effects in
            var performer = effects.runner.performer(on: node.raft) { try await effects.perform(name, $0, $1, $2) }
            performer.refusal = effects.refusal
            return performer
        }
        node.setPerformer(performer)
    }
}
