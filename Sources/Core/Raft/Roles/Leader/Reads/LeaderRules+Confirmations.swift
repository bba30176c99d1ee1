// Answers a request that changes nothing only after a quorum has confirmed that this node still leads.

extension LeaderRules {
    mutating func confirmUnchanged(
        _ waiting: MembershipWork.Waiting, learner: NodeID?, _ state: borrowing NodeState, _ effects: inout Effects
    ) {
        beginHeartbeatRound(state)
        broadcastHeartbeat(state, &effects)
        membershipWork.confirmations.append(.init(round: reads.round, learner: learner, waiting: waiting))
    }

    mutating func settleConfirmations(_ state: borrowing NodeState, _ effects: inout Effects) {
        guard !membershipWork.confirmations.isEmpty, let configuration = state.membership.current else { return }
        let round = confirmedRound(configuration, state)
        for confirmation in membershipWork.confirmations where confirmation.round <= round {
            if let learner = confirmation.learner {
                membershipWork.catchUps.append(.init(learner: learner, waiting: confirmation.waiting))
            } else {
                effects.add(.succeed(confirmation.waiting.call))
            }
        }
        membershipWork.confirmations.removeAll { $0.round <= round }
    }
}
