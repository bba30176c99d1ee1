/// The candidates that lack entries of this voter, which may not lead itself. Used in the log and in the status when no
/// leader can be elected.
///
/// Such a voter is a witness that knows of entries on a stopped member. It must refuse the others, because those entries
/// may be committed (Raft §5.4.1).
struct OutdatedCandidates: Sendable {
    private struct Refusal: Sendable {
        var lastLog: LogID
        var at: Instant
    }
    private var refusals: [NodeID: Refusal] = [:]
    /// The first refusal after this node last heard a leader or gave its vote.
    private var since: Instant = .zero
    private var loggedAt: Instant?

    /// How many election timeouts other voters get to win. Those that should not lead wait for three.
    private static let patience = 5
    private static let pause = Duration.seconds(60)

    /// Notes a refusal and returns the line to log, if it is time for it.
    static func note(_ request: VoteRequest, _ state: inout NodeState) -> String? {
        var candidates = state.outdatedCandidates
        defer { state.outdatedCandidates = candidates }
        candidates.refusals = candidates.current(state)
        if candidates.refusals.isEmpty { candidates.since = state.now }
        candidates.refusals[request.candidate] = Refusal(lastLog: request.lastLog, at: state.now)
        if let loggedAt = candidates.loggedAt, state.now - loggedAt < pause { return nil }
        guard let text = candidates.text(state) else { return nil }
        candidates.loggedAt = state.now
        return "no leader can be elected: \(text). If that data is lost for good, use `raft recover`"
    }

    /// The refusals to candidates that still ask.
    private func current(_ state: borrowing NodeState) -> [NodeID: Refusal] {
        let start = max(
            state.now - state.timing.electionTimeout.upperBound * Self.patience, state.lastLeaderContact ?? .zero)
        return refusals.filter { $0.value.at > start }
    }

    /// Forgets all refusals, because another candidate got the vote.
    mutating func forget() {
        if !refusals.isEmpty { refusals = [:] }
    }

    /// Says who lacks entries and which voters must be started. Nil while another voter may still win.
    func text(_ state: borrowing NodeState) -> String? {
        guard !refusals.isEmpty, let configuration = state.membership.current,
            state.now - since >= state.timing.electionTimeout.upperBound * Self.patience
        else { return nil }
        let refusals = current(state)
        guard !refusals.isEmpty else { return nil }
        let me = state.me
        let lagging = refusals.sorted { $0.key < $1.key }.map { "that of node \($0.key) ends at \($0.value.lastLog)" }
        let missing = configuration.voters.filter {
            $0 != me && refusals[$0] == nil && !configuration.isWitness($0)
        }.map { "node \($0)\(configuration.address(of: $0).map { " at \($0)" } ?? "")" }
        let advice = missing.isEmpty ? "" : "; start \(missing.joined(separator: " and ")) to get the missing entries"
        return
            "the log of node \(me) ends at \(state.log.last), but \(lagging.joined(separator: " and ")), so node \(me) must not vote for \(refusals.count == 1 ? "it" : "them")\(advice)"
    }
}
