/// A leader's comparison of the digests that nodes take by themselves, among the members of each ``StateDigest/scope``.
struct CodedStateComparison: Sendable {
    private var newest: [NodeID: StateDigest] = [:]
    private var scopes: [UInt32: StateComparison] = [:]
    private(set) var differing: [NodeID] = []
    private(set) var comparedIndex: LogIndex = 0

    /// The comparison with the members that run the same program; nil if the member has reported no digest.
    func comparison(of member: NodeID) -> StateComparison? { newest[member].flatMap { scopes[$0.scope] } }

    mutating func forget(_ member: NodeID) {
        guard let scope = newest.removeValue(forKey: member)?.scope else { return }
        scopes[scope]?.forget(member)
        differing = scopes.values.flatMap(\.differing).sorted()
    }

    /// - Returns: A message for the operator if another member is found to differ.
    mutating func note(_ digest: StateDigest, of member: NodeID) -> String? {
        let earlier = newest.updateValue(digest, forKey: member)
        guard earlier != digest else { return nil }
        if let old = earlier?.scope, old != digest.scope {
            scopes[old] = nil
            for (other, digest) in newest.sorted(by: { $0.key < $1.key }) where digest.scope == old {
                _ = scopes[old, default: StateComparison()].note(digest, of: other)
            }
        }
        let message = scopes[digest.scope, default: StateComparison()].note(digest, of: member)
        differing = scopes.values.flatMap(\.differing).sorted()
        comparedIndex = scopes.values.reduce(comparedIndex) { max($0, $1.comparedIndex) }
        return message.map {
            "\($0). If they do, `apply` may use a clock, random numbers or the order of a dictionary; TestCluster names the command and the field"
        }
    }
}
