public import Raft

extension TestCluster {
    /// The simulator creates all its nodes at the start.
    static var maximumAddedCount: Int { 8 }

    /// The voters and learners, in the order of their ids.
    public var members: [NodeID] {
        simulation.checker.committedConfiguration?.members.map(\.id).sorted()
            ?? Array(simulation.profile.ids.prefix(simulation.profile.nodeCount))
    }

    /// The members that run and are not isolated.
    var connectedMembers: [NodeID] { members.filter { guest.members[$0] != nil && !isolated.contains($0) } }

    /// Returns the leader that the others follow, after an election if necessary.
    ///
    /// - Throws: `RaftError.Code.notLeader` if there is none within a minute.
    public func leader() throws -> NodeID {
        var found: NodeID?
        try run(within: .seconds(60)) {
            found =
                simulation.nodes.filter { $0.role == .leader && !isolated.contains($0.id) && members.contains($0.id) }
                .max { $0.termAsLeader ?? 0 < $1.termAsLeader ?? 0 }?.id
            return found != nil
        }
        guard let found else { throw RaftError(.notLeader, "no leader was elected; restart nodes, or call heal()") }
        return found
    }

    /// Starts a node with an empty disk and the next id, and adds it. Returns its id once it has caught up and, unless
    /// `asLearner` is true, has become a voter. A test can add eight nodes.
    ///
    /// In a cluster of two releases, it runs the later one if all members do.
    ///
    /// - Throws: the errors of `RaftNode.Membership.add` and `promote`.
    @discardableResult
    public func addNode(asLearner: Bool = false) throws -> NodeID {
        guard let id = spares.popFirst() else {
            throw RaftError(
                .invalidConfiguration, "a test can add \(Self.maximumAddedCount) nodes; create another cluster")
        }
        if let upgrade = guest.upgrade, upgrade.upgraded.isSuperset(of: members) { upgrade.upgraded.insert(id) }
        simulation.happen(.start(id))
        try change(.membership(.add(id, address: "simulated:\(id)", promotedWhenReady: false)))
        if !asLearner { try change(.membership(.promote(id))) }
        try waitForChange("node \(id) has not caught up") {
            guard members.contains(id), let status = guest.members[id]?.node.status else { return false }
            let hasItsRole = status.configuration.map { $0.contains(id) && $0.isVoter(id) != asLearner } ?? false
            return hasItsRole && status.lastApplied >= status.configurationID.index
        }
        return id
    }

    /// Removes a member, whether it runs or not, and then ends its process.
    ///
    /// - Throws: the errors of `RaftNode.Membership.remove`.
    public func removeNode(_ node: NodeID) throws {
        try checkMember(node)
        try change(.membership(.remove(node)))
        try waitForChange("node \(node) is still a member") { !members.contains(node) }
        simulation.happen(.crash(node, losingPower: false, afterChanges: nil))
    }

    func checkMember(_ node: NodeID) throws {
        guard !members.contains(node) else { return }
        throw RaftError(.invalidConfiguration, "node \(node) is not in this cluster; its members are \(members)")
    }

    private func waitForChange(_ problem: String, until isDone: () -> Bool) throws {
        try run(within: .seconds(60), until: isDone)
        guard isDone() else { throw RaftError(.deadlineExceeded, "\(problem) after a minute", outcome: .unknown) }
    }

    func change(_ request: ConfigurationRequest) throws {
        try callLeader(within: .seconds(60)) { member, done in
            member.node.change(request, ifUnchangedSince: nil, timeout: .seconds(30), completion: done)
        }
    }

    /// Makes a call that only the leader takes. Like an operator, it tries again after a refusal that passes.
    func callLeader<Value: Sendable>(
        within timeout: Duration,
        _ begin: (SimulatedMember<Machine>, @escaping @Sendable (Result<Value, RaftError>) -> Void) -> Void
    ) throws -> Value {
        let passing: [RaftError.Code] = [
            .notLeader, .overloaded, .unsupportedByMembers, .transferInProgress, .changeInProgress,
            .notCommittedInTerm, .learnerLags, .quorumAtRisk,
        ]
        let deadline = simulation.scheduler.now + timeout.bounded
        while true {
            let id = try leader()
            guard let member = guest.members[id] else { throw RaftError(.stopped, "node \(id) does not run") }
            let answer: Result<Value, RaftError> = try result(within: timeout) { begin(member, $0) }
            guard let error = answer.failure else { return try answer.get() }
            guard passing.contains(error.code), simulation.scheduler.now < deadline else { throw error }
            try advance(by: .milliseconds(50))
        }
    }
}
