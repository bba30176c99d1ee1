/// The voters that an election could not reach, with their addresses and the reasons, and those that refuse their vote.
/// Used in the log and in error messages when no leader can be elected.
struct UnreachableVoters: Sendable {
    private struct Failure: Sendable {
        var address: String
        var reason: String
    }
    private var failures: [NodeID: Failure] = [:]
    /// In how many rounds in a row a voter has refused its vote.
    private var refusalCounts: [NodeID: Int] = [:]
    /// The last text that was logged, and when.
    private var written: (text: String, at: Instant)?

    /// The same text is logged at most once per minute, a different one at most every five seconds.
    private static let pauses = (same: Duration.seconds(60), other: Duration.seconds(5))
    /// Name no more voters than a reader can use.
    private static let maximumNamedCount = 5
    /// A few refusals are normal: the voter may still hear a leader, or win itself.
    private static let refusalsToReport = 5

    mutating func note(_ voter: NodeID, at address: String, _ reason: String) {
        failures[voter] = Failure(address: address, reason: reason)
        refusalCounts[voter] = nil
    }
    mutating func recordContact(_ voter: NodeID) { failures[voter] = nil }
    /// Notes the answer of a voter in the current round.
    mutating func recordAnswer(_ voter: NodeID, isGranted: Bool) {
        refusalCounts[voter] = isGranted ? nil : refusalCounts[voter, default: 0] + 1
    }
    /// Forgets everything at the start of an election.
    mutating func forget() {
        failures = [:]
        refusalCounts = [:]
    }

    /// Names a voter that could not be reached, with the reason.
    func failure(of voter: NodeID) -> String? {
        failures[voter].map { "node \(voter) at \($0.address) (\($0.reason))" }
    }

    private func refuses(_ voter: NodeID) -> Bool { refusalCounts[voter, default: 0] >= Self.refusalsToReport }

    /// Whether no majority can be reached, whatever the others answer.
    private func isCutOff(_ configuration: ClusterConfiguration) -> Bool {
        !failures.isEmpty && VoterQuorum(configuration).isLost { failures[$0] != nil }
    }

    /// Lists the voters that are missing for a majority. Nil while a majority may vote for this node.
    func text(_ configuration: ClusterConfiguration?) -> String? {
        guard let configuration, !failures.isEmpty || !refusalCounts.isEmpty,
            VoterQuorum(configuration).isLost(where: { failures[$0] != nil || refuses($0) })
        else { return nil }
        let missing = configuration.voters.filter { failures[$0] != nil }
        var parts = missing.prefix(Self.maximumNamedCount).compactMap(failure)
        if missing.count > parts.count { parts.append("\(missing.count - parts.count) more") }
        if isCutOff(configuration) {
            return "too few voters can be reached from here: \(parts.joined(separator: ", "))"
        }
        let refusing = configuration.voters.filter(refuses).prefix(Self.maximumNamedCount)
            .map { "node \($0) refuses (it has newer entries or hears a leader)" }
        return "too few voters vote for this node: \((refusing + parts).joined(separator: ", "))"
    }

    /// The text to log, if it is time for it.
    mutating func line(_ configuration: ClusterConfiguration?, now: Instant) -> String? {
        guard let configuration, let text = text(configuration) else { return nil }
        if let written, now - written.at < (written.text == text ? Self.pauses.same : Self.pauses.other) { return nil }
        written = (text, now)
        // The others may have a leader.
        guard isCutOff(configuration) else { return "this node cannot be elected: \(text)" }
        return
            "no leader can be elected: \(text). Start them or repair the network; if their addresses have changed, start this node with the new ones (`raft serve --members`, Configuration.addresses, the `hosts` of withRaftHost)"
    }
}
