internal import Raft

/// Decides the next step of moving a replica, from the committed configuration alone. So any leader can continue a move.
enum MoveRules {
    enum Step: Equatable {
        case done
        /// Ask the target for a replica, and decide again with its incarnation.
        case join(replacing: Incarnation?)
        case change(MembershipRequest)
        case refuse(RaftError)
    }

    /// - Parameters:
    ///   - replica: the incarnation on the target, once it was asked.
    ///   - stopReason: why that replica has stopped, if it has.
    static func next(
        _ configuration: ClusterConfiguration, from source: NodeID, to target: NodeID, at address: String,
        replica: Incarnation?, stopReason: String?
    ) -> Step {
        func refuse(_ code: RaftError.Code, _ reason: String) -> Step {
            .refuse(RaftError(code, "\(reason); the group has the voters \(configuration.voters)"))
        }
        if source != target {
            let hasLeft = !configuration.contains(source) && configuration.removed.contains { $0.id == source }
            if hasLeft, configuration.isVoter(target) { return .done }
            // Another move has taken the source, so its target would be one voter too many.
            if hasLeft, configuration.learners.contains(target) { return .change(.remove(target)) }
            if !configuration.contains(source) { return refuse(.unknownNode, "host \(source) has no replica to move") }
            if configuration.learners.contains(source), configuration.isVoter(target) {
                return .change(.remove(source))
            }
            if configuration.isVoter(target) {
                return refuse(.invalidConfiguration, "host \(target) has a replica; choose one without")
            }
        }
        guard let replica else { return .join(replacing: nil) }
        if let stopReason, !configuration.removed.contains(.init(id: target, incarnation: replica)) {
            // Only a voter is built again, so this ends if its successor stops, too.
            guard !configuration.isVoter(target) else { return .change(.remove(target)) }
            // The move waits, because a restart of that host may help.
            return refuse(.stopped, "the new replica on host \(target) has stopped: \(stopReason)")
        }
        guard let member = configuration.member(target) else {
            // The replica has left earlier, and its host has not noticed yet.
            if configuration.removed.contains(.init(id: target, incarnation: replica)) {
                return .join(replacing: replica)
            }
            return .change(.add(target, address: address, promotedWhenReady: false))
        }
        // The host has lost its disk.
        if let bound = member.incarnation, bound != replica { return .change(.remove(target)) }
        if configuration.isVoter(target) { return .done }
        return .change(.replaceVoters(configuration.voters.filter { $0 != source } + [target], keepingOthers: false))
    }

    /// Whether repeating a step that has failed with this error is useless.
    static func isFinal(_ error: RaftError) -> Bool { [.invalidConfiguration, .unknownNode].contains(error.code) }

    /// Whether a move that its caller has left is still wanted: no operator has given it up or chosen other voters.
    static func resumes(_ move: Move, to target: NodeID, in configuration: ClusterConfiguration)
        -> Bool
    {
        if configuration.contains(target) { return move.source == target || !configuration.isVoter(target) }
        // A repair removes the old replica before it adds the new one.
        return move.source == target && configuration.voters == move.others
    }

    /// Whether a replica may be removed from its host.
    ///
    /// - Parameters:
    ///   - confirmed: the committed configuration of a leader that a quorum has confirmed after the question.
    ///   - hasChanged: whether the replica has stored anything since the question. It may have been added meanwhile.
    static func hasLeft(
        _ host: NodeID, _ replica: Incarnation, confirmed: ClusterConfiguration, hasChanged: Bool
    ) -> Bool {
        guard !hasChanged else { return false }
        return confirmed.member(host).map { $0.incarnation != nil && $0.incarnation != replica } ?? true
    }
}
