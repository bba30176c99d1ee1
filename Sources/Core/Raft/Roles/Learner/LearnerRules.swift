/// The rules of a node without a vote. It follows a leader like a follower but never starts an election. A new node is
/// a learner until it is initialized or hears from a leader.
struct LearnerRules: RoleRules {
    var reads = RemoteReads()
    /// When to check next whether a leader still contacts this node.
    private var nextInquiry = Instant.zero

    mutating func begin(_ state: inout NodeState, _ effects: inout Effects) -> Transition {
        state.electionTimer.stop()
        state.awaitedTurn = nil
        nextInquiry = state.now + Self.inquiryInterval(state)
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
        let zones = ZoneID.count(of: configuration.members.filter { !$0.isWitness }.compactMap(\.zone))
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
        if state.needsAllVoters { state.survey.begin(in: state.currentTerm, now: state.now) }
        return .become(.follower)
    }

    mutating func endStep(_ state: inout NodeState, _ effects: inout Effects) { reads.endStep(&state, &effects) }

    mutating func end(_ state: inout NodeState, _ effects: inout Effects) {
        reads.fail("this node no longer follows a leader", state, &effects)
    }

    func deadline(_ state: borrowing NodeState) -> Instant? {
        earliest(reads.deadline, mayMissRemoval(state) ? nextInquiry : nil)
    }

    // MARK: A missed removal

    /// Asks the voters whether this node is still a member, if no leader contacts it. A learner that is removed while it is
    /// away would otherwise serve its old state for ever. A voter finds that out when it campaigns.
    mutating func inquireIfForgotten(_ state: borrowing NodeState, _ effects: inout Effects) {
        guard state.now >= nextInquiry, mayMissRemoval(state), let voters = state.membership.current?.voters else {
            return
        }
        let interval = Self.inquiryInterval(state)
        nextInquiry = state.now + interval
        if let contact = state.lastLeaderContact, state.now - contact < interval { return }
        effects.add(.greet(voters))
    }

    /// A host checks its replicas itself.
    private func mayMissRemoval(_ state: borrowing NodeState) -> Bool {
        state.settings.environment.share == nil && state.membership.current != nil && !state.isRemoved
    }

    private static func inquiryInterval(_ state: borrowing NodeState) -> Duration {
        state.timing.electionTimeout.upperBound * 2
    }
}
