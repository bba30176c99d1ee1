/// Something in a command of this library that its older releases cannot read. A program's own commands have none, and use
/// ``ReplicatedCommand/requiredVersion``.
@_documentation(visibility: internal)
public struct CommandFeature: Hashable, Sendable {
    private enum Kind { case idempotencyKey }
    private let kind: Kind

    package static let idempotencyKey = CommandFeature(kind: .idempotencyKey)

    /// From this version on, every member can read it, and no other can join.
    var version: ClusterVersion {
        switch kind {
        case .idempotencyKey: .idempotencyKeys
        }
    }

    /// The reason why it must not enter the log of a cluster below ``version``; nil if it may.
    ///
    /// - Parameter older: the members that run a release before 0.5.0.
    func refusal(in configuration: ClusterConfiguration, older: Set<NodeID>) -> RaftError? {
        switch kind {
        case .idempotencyKey:
            // Release 0.5.0 has keys without a version for them. Its clients go on sending them during an upgrade, and while
            // the version is held.
            guard let member = configuration.members.first(where: { older.contains($0.id) && !$0.isWitness }) else {
                return nil
            }
            // The key is not looked up, so a leader of 0.5.0 may have applied an earlier message with it.
            return RaftError(
                .unsupportedByMembers,
                "node \(member.id) runs a release before 0.5.0, which cannot read idempotency keys; upgrade it, and repeat the message",
                outcome: .unknown
            )
        }
    }
}
