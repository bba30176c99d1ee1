internal import Raft
package import RaftTransport

/// Decides how to continue after a failed attempt of a call. Pure.
///
/// A call is repeated only if that is safe: it certainly had no effect, or it only reads, or it is a command of a
/// session, which the cluster applies only once.
enum CallPolicy {
    enum Decision: Hashable {
        /// Ask the leader at this address.
        case follow(String)
        /// Ask another node.
        case elsewhere
        /// Ask the same node again after a pause.
        case later
        case give(up: RaftClientError)

        var isFinal: Bool { if case .give = self { true } else { false } }
    }

    /// - Parameters:
    ///   - isRead: whether the call changes nothing.
    ///   - isOnce: whether the call is a command of a session, which is applied only once even if it is repeated.
    ///   - endpoint: the node that was asked, for the message.
    static func judge(_ status: RPCStatus, isRead: Bool, isExactlyOnce: Bool = false, endpoint: String) -> Decision {
        func giveUp(_ code: RaftClientError.Code, _ advice: String = "") -> Decision {
            .give(up: RaftClientError(code, status.message(from: endpoint) + advice, reason: .init(status)))
        }
        let detail = status.detail
        let mayHaveHappened = !isRead && !isExactlyOnce && self.mayHaveHappened(status)

        switch status.code {
        case .permissionDenied:
            return giveUp(.notAuthorized)
        case .unauthenticated where !mayHaveHappened:
            return .elsewhere
        case .cancelled where !mayHaveHappened && (isExactlyOnce || !status.wasSent):
            return giveUp(.cancelled)
        default: break
        }
        if mayHaveHappened {
            // With this code, the node's message says it already.
            let outcome =
                detail?.kind == .outcomeUnknown ? "" : "the write may have been applied, or may still be: "
            return giveUp(.outcomeUnknown, "; \(outcome)check before repeating it")
        }
        switch detail?.kind {
        case .notLeader?, .tooStale?:
            if let address = detail?.leader?.address, address != endpoint { return .follow(address) }
            return .elsewhere
        case .compacted?: return giveUp(.compacted)
        case .historyReplaced?: return giveUp(.historyReplaced)
        case .sessionExpired?: return giveUp(.sessionExpired)
        case .replyDropped?: return giveUp(.outcomeUnknown)
        case .outOfSpace? where detail?.isQuorumFull == true: return giveUp(.unavailable)
        case .overloaded?, .outOfSpace?, .changeInProgress?, .notCommittedInTerm?, .transferInProgress?: return .later
        // These answers of the leader are final: another node cannot change members, transfer leadership or send
        // snapshots.
        case .notInProgress?, .membershipChanged?, .notALearner?, .notAVoter?, .emptyMembership?, .learnerLags?,
            .snapshotFailed?, .alreadyLeader?, .mayNotLead?, .targetLags?, .targetSilent?, .noSuccessor?,
            .transferTimedOut?, .transferFailed?, .quorumAtRisk?:
            return giveUp(.refused)
        default: break
        }
        switch status.code {
        case .invalidArgument, .outOfRange, .unimplemented, .alreadyExists, .notFound:
            return giveUp(.refused)
        case .resourceExhausted: return .later
        default: return .elsewhere
        }
    }

    /// Whether the next write needs a new session. After a dropped reply, another client may hold this one (`ClientSession`).
    static func endsSession(_ status: RPCStatus) -> Bool {
        status.detail?.kind == .sessionExpired || status.detail?.kind == .replyDropped
    }

    /// Whether this attempt of a write may have had an effect, or may still have one.
    static func mayHaveHappened(_ status: RPCStatus) -> Bool {
        status.wasSent && status.detail?.kind != .sessionExpired && !isCertainlyNotApplied(status, status.detail)
    }

    /// Whether the server's answer proves that the call had no effect and never will.
    private static func isCertainlyNotApplied(_ status: RPCStatus, _ detail: ErrorDetail?) -> Bool {
        if let detail { return detail.outcome == .nothingHappened }
        // An answer without a detail comes from the transport, which sends these codes before it calls the handler.
        switch status.code {
        case .permissionDenied, .unauthenticated, .unimplemented, .invalidArgument, .resourceExhausted: return true
        default: return false
        }
    }
}

extension RPCStatus {
    /// The message with the node's address in front. The transport has already added it if it could not connect.
    package func message(from endpoint: String) -> String {
        message.hasPrefix("\(endpoint): ") ? message : "\(endpoint): \(message)"
    }
}
