/// Whether operators want a node to lead. This is part of the configuration, so every node knows the preference of all.
public enum LeadershipPreference: UInt8, Sendable, Hashable, CaseIterable {
    /// The node may lead, like any other.
    case ordinary = 0
    /// Leadership is transferred to the node once it has caught up and is steady; see
    /// ``Configuration/preferenceInterval``.
    case preferred = 1
    /// The node votes, but never leads for long. If it alone holds the newest log, it campaigns after three election
    /// timeouts, and transfers leadership as soon as another voter has caught up.
    case never = 2

    /// The preferences that the description of a configuration mentions.
    static let nonDefault: [LeadershipPreference] = [.preferred, .never]

    var adjective: String {
        switch self {
        case .ordinary: "ordinary"
        case .preferred: "preferred to lead"
        case .never: "never to lead"
        }
    }
}
