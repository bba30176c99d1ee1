internal import CProtobufC
internal import CRaftProtos
package import Raft
package import RaftTransport

/// The details of a failed call: whether it may have had an effect, and the address of the leader.
package struct ErrorDetail: Hashable, Sendable {
    /// The name of a ``RaftError/Code``.
    package var code: String
    package var outcome: RaftError.Outcome
    package var leader: LeaderHint?
    /// The revision that the error is about: see ``RaftTransport/RPCStatus/init(compacted:_:)`` and
    /// ``RaftTransport/RPCStatus/init(future:_:)``. 0 for other errors.
    package var revision: UInt64
    fileprivate var isHeld: Bool
    /// See ``RaftError/isQuorumFull``.
    package var isQuorumFull: Bool

    package var kind: RaftError.Code { RaftError.Code(named: code) }

    package init(
        code: String, outcome: RaftError.Outcome, leader: LeaderHint?, revision: UInt64 = 0, isHeld: Bool = false,
        isQuorumFull: Bool = false
    ) {
        self.code = code
        self.outcome = outcome
        self.leader = leader
        self.revision = revision
        self.isHeld = isHeld
        self.isQuorumFull = isQuorumFull
    }

    package func encoded() -> [UInt8] {
        let arena = MessageArena(budget: 4096)
        var message = Raft__Client__V1__ErrorDetail()
        raft__client__v1__error_detail__init(&message)
        message.code = arena.string(code)
        message.outcome =
            outcome == .unknown
            ? RAFT__CLIENT__V1__OUTCOME__OUTCOME_UNKNOWN : RAFT__CLIENT__V1__OUTCOME__NOTHING_HAPPENED
        message.leader_id = leader?.id.rawValue ?? 0
        // An address in a configuration has at most 1024 bytes, so it fits.
        message.leader_address = arena.string(leader?.clientAddress ?? "")
        message.revision = revision
        message.is_held = isHeld ? 1 : 0
        message.is_quorum_full = isQuorumFull ? 1 : 0
        return ProtobufCodec.encode(message)
    }

    package init(decoding bytes: [UInt8]) throws(RPCStatus) {
        self = try ProtobufCodec.decode(bytes, budget: 16_384, unpack: raft__client__v1__error_detail__unpack) {
            message in
            let address = ProtobufCodec.string(message.pointee.leader_address)
            let id = message.pointee.leader_id
            return ErrorDetail(
                code: ProtobufCodec.string(message.pointee.code),
                // Treat every unknown value as an unknown outcome.
                outcome: message.pointee.outcome == RAFT__CLIENT__V1__OUTCOME__NOTHING_HAPPENED
                    ? .nothingHappened : .unknown,
                leader: id == 0 ? nil : LeaderHint(id: NodeID(id), address: address.isEmpty ? nil : address),
                revision: message.pointee.revision, isHeld: message.pointee.is_held != 0,
                isQuorumFull: message.pointee.is_quorum_full != 0)
        }
    }
}

extension RPCStatus.Code {
    package init(_ code: RaftError.Code) {
        self =
            switch code {
            case .notLeader, .tooStale: .failedPrecondition
            case .overloaded, .outOfSpace: .resourceExhausted
            case .deadlineExceeded: .deadlineExceeded
            case .cancelled: .cancelled
            case .stopped, .unavailable: .unavailable
            case .outcomeUnknown: .unknown
            case .notAuthorized: .permissionDenied
            // Older clients do not know the last two. With this status they do not repeat the call.
            case .tooLarge, .invalidConfiguration, .quorumAtRisk, .unsupportedByMembers: .invalidArgument
            case .keyReused, .noMemory: .invalidArgument
            case .alreadyInitialized: .alreadyExists
            case .changeInProgress, .notCommittedInTerm, .notInProgress, .membershipChanged, .notALearner, .notAVoter,
                .emptyMembership, .learnerLags, .snapshotFailed, .alreadyLeader, .mayNotLead, .transferInProgress,
                .targetLags, .targetSilent, .noSuccessor, .transferTimedOut, .transferFailed, .sessionExpired,
                .replyDropped:
                .failedPrecondition
            case .compacted, .historyReplaced: .outOfRange
            case .unknownNode: .notFound
            case .changeRedirected: .aborted
            case .corrupt: .dataLoss
            default: .internal
            }
    }
}

extension RPCStatus {
    /// Converts a node's error to a status for the client.
    package init(_ error: RaftError) {
        let detail = ErrorDetail(
            code: error.code.description, outcome: error.outcome, leader: error.leader, isHeld: error.isHeld,
            isQuorumFull: error.isQuorumFull)
        self.init(Code(error.code), error.message, details: detail.encoded())
    }

    /// Creates the status for a call that was refused. The call had no effect.
    ///
    /// - Parameter code: names a reason that callers distinguish from others.
    package init(refusing reason: String, code: String = "refused") {
        let detail = ErrorDetail(code: code, outcome: .nothingHappened, leader: nil)
        self.init(.invalidArgument, reason, details: detail.encoded())
    }

    /// Creates the status for a watch above the limit of its user. Another attempt may find room.
    package init(userLimit reason: String) {
        let detail = ErrorDetail(code: "userLimit", outcome: .nothingHappened, leader: nil)
        self.init(.resourceExhausted, reason, details: detail.encoded())
    }

    package var isUserLimit: Bool { detail?.code == "userLimit" }

    /// Creates the status for a request for changes or states that have been deleted from the history.
    ///
    /// - Parameter revision: the last revision that is deleted.
    package init(compacted revision: UInt64, _ reason: String) {
        let detail = ErrorDetail(
            code: "\(RaftError.Code.compacted)", outcome: .nothingHappened, leader: nil, revision: revision)
        self.init(.outOfRange, reason, details: detail.encoded())
    }

    /// Creates the status for a read of a revision that does not exist yet.
    ///
    /// - Parameter revision: the last revision that the node has applied.
    package init(future revision: UInt64, _ reason: String) {
        let detail = ErrorDetail(code: "futureRevision", outcome: .nothingHappened, leader: nil, revision: revision)
        self.init(.outOfRange, reason, details: detail.encoded())
    }

    /// See `RaftError.isHeld`.
    package var isHeld: Bool { detail?.isHeld ?? false }

    /// The details that the node sent; nil if there are none or they cannot be decoded.
    package var detail: ErrorDetail? { details.isEmpty ? nil : try? ErrorDetail(decoding: details) }
}
