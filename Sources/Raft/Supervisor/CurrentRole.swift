/// The role that a ``Supervisor`` runs: none before its start and after its end.
enum CurrentRole {
    case vacant
    case follower(Follower)
    case candidate(Candidate)
    case leader(Leader)
    case learner(Learner)

    var role: (any RoleActor)? {
        switch self {
        case .vacant: nil
        case .follower(let role): role
        case .candidate(let role): role
        case .leader(let role): role
        case .learner(let role): role
        }
    }
}
