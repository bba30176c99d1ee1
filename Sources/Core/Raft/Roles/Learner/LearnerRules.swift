/// The rules of a node without a vote. It follows a leader like a follower but never starts an election. A new node is
/// a learner until it is initialized or hears from a leader.
struct LearnerRules: RoleRules {
    var reads = RemoteReads()

    mutating func begin(_ state: inout NodeState, _ effects: inout Effects) -> Transition {
        state.electionTimer.stop()
        state.awaitedTurn = nil
        return state.isStopping ? .become(.stopped(nil)) : .stay
    }

    /// Creates a cluster. The first entry, index 1 of term 0, is the same on every node that gets the same
    /// configuration.
    func initialize(
        _ configuration: ClusterConfiguration, _ call: PendingCompletion, _ state: inout NodeState,
        _ effects: inout Effects
    ) -> Transition {
        guard state.isPristine else {
            Housekeeping.refuseInitialize(call, state, &effects)
            return .stay
        }
        guard configuration.isVoter(state.me) else {
            let error = RaftError(
                .invalidConfiguration,
                "node \(state.me) is not among the voters \(configuration.voters); a node can create only a cluster in which it votes"
            )
            effects.add(.fail([call], error))
            return .stay
        }
        guard !configuration.isJoint else {
            let error = RaftError(
                .invalidConfiguration,
                "the configuration has two sets of voters, \(configuration.voterSets[0]) and \(configuration.voterSets[1]); a new cluster must have one"
            )
            effects.add(.fail([call], error))
            return .stay
        }
        let zones = Set(configuration.members.filter { !$0.isWitness }.compactMap(\.zone)).count
        guard configuration.policy.durableZones <= max(zones, 1) else {
            let error = RaftError(
                .invalidConfiguration,
                "each write needs copies in \(configuration.policy.durableZones) zones, but the members with data name only \(zones); give each member its zone"
            )
            effects.add(.fail([call], error))
            return .stay
        }
        var builder = EntryBatch.Builder(first: 1, term: 0)
        builder.append(.configuration, configuration.encoded)
        guard let batch = builder.finish() else { return .stay }
        state.write(keeping: .zero, [batch], configurations: [(batch.last, configuration)], &effects)
        state.initializing = call
        if state.awaitsFirstLeader { state.survey.begin(in: state.currentTerm, now: state.now) }
        return .become(.follower)
    }

    mutating func endStep(_ state: inout NodeState, _ effects: inout Effects) { reads.endStep(&state, &effects) }

    mutating func end(_ state: inout NodeState, _ effects: inout Effects) {
        reads.fail("this node no longer follows a leader", state, &effects)
    }

    func deadline(_ state: borrowing NodeState) -> Instant? { reads.deadline }
}
