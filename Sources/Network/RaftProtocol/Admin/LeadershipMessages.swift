package import CRaftProtos
package import Raft

extension LeadershipPreference {
    var message: Raft__Admin__V1__LeadershipPreference {
        switch self {
        case .ordinary: RAFT__ADMIN__V1__LEADERSHIP_PREFERENCE__ORDINARY
        case .preferred: RAFT__ADMIN__V1__LEADERSHIP_PREFERENCE__PREFERRED
        case .never: RAFT__ADMIN__V1__LEADERSHIP_PREFERENCE__NEVER
        }
    }

    init?(message: Raft__Admin__V1__LeadershipPreference) {
        switch message {
        case RAFT__ADMIN__V1__LEADERSHIP_PREFERENCE__ORDINARY: self = .ordinary
        case RAFT__ADMIN__V1__LEADERSHIP_PREFERENCE__PREFERRED: self = .preferred
        case RAFT__ADMIN__V1__LEADERSHIP_PREFERENCE__NEVER: self = .never
        default: return nil
        }
    }
}

/// `raft.admin.v1.TransferLeadershipRequest`.
package struct TransferLeadershipRequest: Hashable, MappedMessage {
    /// The new leader; nil for the most suitable voter.
    package var target: NodeID?
    package init(target: NodeID?) { self.target = target }

    package static let format = MessageFormat(raft__admin__v1__transfer_leadership_request__init, Self(target: nil))
    package mutating func map(_ message: inout Raft__Admin__V1__TransferLeadershipRequest, _ field: FieldMapper) {
        field(&target, &message.target)
    }
}

/// `raft.admin.v1.TransferLeadershipResponse`: the old leader no longer leads.
package struct TransferLeadershipResponse: Hashable, MappedMessage {
    package init() {}
    package static let format = MessageFormat(raft__admin__v1__transfer_leadership_response__init, Self())
    package mutating func map(_ message: inout Raft__Admin__V1__TransferLeadershipResponse, _ field: FieldMapper) {}
}
