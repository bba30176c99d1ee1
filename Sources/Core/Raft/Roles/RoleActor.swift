/// An actor that plays one role. It owns the role's rules and, until the role ends, the node's state.
protocol RoleActor: Actor {
    associatedtype Rules: RoleRules
    nonisolated var name: NodeRole { get }
    var rules: Rules { get set }
    var runner: RoleRunner<Rules> { get }

    /// Runs one step: the rules decide on all waiting messages, and then their effects are performed. Returns the next
    /// role if this one has ended.
    func receive(_ messages: inout [Message], now: Instant, _ executor: EffectExecutor) -> NextRole?

    // The Supervisor shares the role's loop, so it enters the actor through these methods without `await`. They are
    // requirements so that each role gets specialized code; an extension method would look up every type at run time.

    /// Begins the role with the node's state.
    nonisolated func begin(_ state: consuming NodeState, now: Instant, _ executor: EffectExecutor) -> NextRole?
    /// Calls ``receive(_:now:_:)``.
    nonisolated func deliver(_ messages: inout [Message], now: Instant, _ executor: EffectExecutor) -> NextRole?
    /// Ends the role and gives up the node's state.
    nonisolated func releaseState() -> NodeState?
    /// Updates `status` from this role.
    nonisolated func report(into status: inout NodeStatus, withPeers: Bool) -> RoleReport
}

/// What a role reports after a step, in addition to the status.
struct RoleReport {
    /// When to wake the role; nil for never.
    var deadline: Instant?
    /// For the handshake with peers: the latest configuration, and the cluster's generation id.
    var configurationID = LogID.zero
    var clusterGenerationID: UInt64?
    var history: ClusterHistory?
    /// The leader of the current term, even if it is no longer a member.
    var leader: NodeID?
    var lastLeaderContact: Instant?
    /// The last entry that the Applier was told to apply; nil unless it may do so later.
    var unawaitedOrder: LogIndex?
    /// Whether the writes in progress may end without waking the node's loop; see ``Unawaited``.
    var areWritesUnawaited = false
}

extension RoleActor {
    nonisolated func begin(_ state: consuming NodeState, now: Instant, _ executor: EffectExecutor) -> NextRole? {
        var held: NodeState? = consume state
        return onLoop(&held, (now: now, executor: executor)) { role, held, step in
            let next = role.runner.begin(&role.rules, held.take()!, now: step.now)
            role.runner.perform(with: step.executor)
            return next
        }
    }

    nonisolated func deliver(_ messages: inout [Message], now: Instant, _ executor: EffectExecutor) -> NextRole? {
        onLoop(&messages, (now: now, executor: executor)) { $0.receive(&$1, now: $2.now, $2.executor) }
    }

    nonisolated func releaseState() -> NodeState? {
        var state: NodeState?
        onLoop(&state, ()) { role, state, _ in state = role.runner.releaseState() }
        return state
    }

    nonisolated func report(into status: inout NodeStatus, withPeers: Bool) -> RoleReport {
        onLoop(&status, withPeers) { $0.runner.report(&$0.rules, as: $0.name, into: &$1, withPeers: $2) }
    }
}
