internal import Logging
internal import Raft
internal import RaftClient
internal import RaftTransport

/// Transfers leadership to the zone from which most writes come; see ``ServerConfiguration/followsWritesAfter``.
package final class LeaderPlacement: Sendable {
    /// The interval between checks.
    static let tick = Duration.milliseconds(250)

    private let rules: Locked<LeaderPlacementRules>
    private let period: Duration
    private let steadyInterval: Duration
    private let logger: Logger

    init(period: Duration, steadyInterval: Duration, logger: Logger) {
        rules = Locked(LeaderPlacementRules(period: period))
        self.period = period
        self.steadyInterval = steadyInterval
        self.logger = logger
    }

    /// Counts writes that a client has reported, or that a member has forwarded.
    func noteWrites(_ count: UInt32, near member: NodeID) { rules.withLock { $0.noteWrites(count, near: member) } }

    func check(_ node: RaftNode<some StateMachine>, now: Duration) {
        let status = node.status
        let steady = status.peers.filter { $0.steadyFor.map { $0 >= steadyInterval } ?? false }
        let observation = (status.role == .leader ? status.configuration : nil).map { configuration in
            LeaderPlacementRules.Observation(
                now: now, leader: status.id, term: status.currentTerm, last: status.last.index,
                configuration: configuration,
                steady: steady.filter { !$0.wouldLeadWorse }.map(\.id))
        }
        guard let move = rules.withLock({ $0.move(observation) }) else { return }
        logger.notice(
            "most writes of the last \(period.components.seconds) s came from zone \(move.zone); node \(move.target) should lead"
        )
        node.leadership.transfer(to: move.target) { [logger] result in
            guard case .failure(let error) = result else { return }
            logger.warning("leadership cannot follow the writes to zone \(move.zone): \(error.message)")
        }
    }
}

extension ClientService {
    func reportWrites(_ call: ServerCall) throws(RPCStatus) {
        let report = try ReportWritesRequest(decoding: call.request)
        placement?.noteWrites(report.count, near: report.nearest)
        call.respond(ReportWritesResponse(isWanted: placement != nil).encoded())
    }
}
