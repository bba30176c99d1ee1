/// An actor that plays one role. All actors of a node share one loop.
protocol RoleActor: Actor {
    associatedtype Rules: RoleRules
    /// Used only on the loop, which ``Actor/checkOnLoop()`` verifies. Access through closures would take a
    /// third of each step's time.
    nonisolated var runner: RoleRunner<Rules> { get }
    nonisolated var name: NodeRole { get }

    // These methods are requirements although all roles implement them alike. Calls through `any RoleActor` then reach
    // code that is specialized for each role. A plain extension method would look up every type at run time.

    /// Begins the role with the node's state. Must be called on the loop.
    nonisolated func begin(_ state: consuming NodeState, now: Instant, _ executor: EffectExecutor) -> NextRole?
    /// Runs one step: decides on all waiting messages, then performs the effects. Must be called on the loop.
    nonisolated func step(_ messages: inout [Message], now: Instant, _ executor: EffectExecutor) -> NextRole?
    /// Ends the role and gives up the node's state.
    nonisolated func releaseState() -> NodeState?
    /// Updates `status` from this role.
    nonisolated func report(into status: inout NodeStatus, withPeers: Bool) -> RoleReport
    nonisolated func add(to set: inout WorkingSet)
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
}

extension RoleActor {
    nonisolated func begin(_ state: consuming NodeState, now: Instant, _ executor: EffectExecutor) -> NextRole? {
        checkOnLoop()
        let next = runner.begin(state, now: now)
        announce(executor)
        runner.perform { executor.perform($0) }
        return next
    }

    nonisolated func step(_ messages: inout [Message], now: Instant, _ executor: EffectExecutor) -> NextRole? {
        checkOnLoop()
        let next = runner.step(&messages, now: now)
        announce(executor)
        runner.perform { executor.perform($0) }
        return next
    }

    private nonisolated func announce(_ executor: EffectExecutor) {
        runner.withState { state, _ in executor.announce(state.membership.current, state.membership.currentID) }
    }

    nonisolated func add(to set: inout WorkingSet) {
        checkOnLoop()
        set.add(self)
        runner.add(to: &set)
    }

    nonisolated func releaseState() -> NodeState? {
        checkOnLoop()
        return runner.releaseState()
    }

    nonisolated func report(into status: inout NodeStatus, withPeers: Bool) -> RoleReport {
        checkOnLoop()
        return runner.withState { state, rules in
            state.settings.share?.settle(&state, uncommitted: rules.uncommittedBytes)
            status.update(state, role: name)
            rules.report(into: &status, withPeers: withPeers, state)
            return RoleReport(
                deadline: earliest(rules.deadline(state), state.handedOver.deadline),
                configurationID: state.membership.currentID,
                clusterGenerationID: state.membership.clusterGenerationID, history: state.history, leader: state.leader,
                lastLeaderContact: state.lastLeaderContact)
        } ?? RoleReport()
    }
}
