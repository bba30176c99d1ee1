/// What a list of members, given to a node that has data, means beside the list in its log.
package enum GivenMembers {
    /// It fits: these members are to be called at these addresses, too. `areOld` when it is the list that the cluster began
    /// with, which may only have been left in a program or a unit file.
    case fits(addresses: [NodeID: String], areOld: Bool)
    /// It names others than the members now, which are `newest`, and is not the cluster's first list either.
    case contradicts(newest: ClusterConfiguration)

    /// - Parameters:
    ///   - given: the list.
    ///   - stored: the configurations in the node's log.
    ///   - snapshot: the newest one, for a log that holds no configuration any more.
    /// - Throws: ``RaftError/Code/corrupt`` when a stored configuration cannot be read.
    package init(
        _ given: ClusterConfiguration, _ stored: [(id: LogID, payload: [UInt8])], snapshot: SnapshotManifest?
    ) throws(RaftError) {
        guard let newest = try ClusterConfiguration.newest(stored, snapshot: snapshot) else {
            self = .fits(addresses: [:], areOld: false)
            return
        }
        let isFirst: Bool
        if let first = stored.first, first.id.index == 1 {
            isFirst = given.hasSameMembers(as: try ClusterConfiguration(decoding: first.payload))
        } else {
            // The first entry was purged; the snapshot has the checksum of it.
            isFirst = given.bootstrapID == snapshot?.bootstrap
        }
        guard isFirst || given.members.map(\.id) == newest.members.map(\.id) else {
            self = .contradicts(newest: newest)
            return
        }
        let moved = given.members.filter { member in
            newest.address(of: member.id).map { $0 != member.address } ?? false
        }
        self = .fits(addresses: Dictionary(uniqueKeysWithValues: moved.map { ($0.id, $0.address) }), areOld: isFirst)
    }
}

extension ClusterConfiguration {
    /// The newest configuration that a node has stored, in its log or in its newest snapshot; nil if it has none.
    package static func newest(
        _ stored: [(id: LogID, payload: [UInt8])], snapshot: SnapshotManifest?
    ) throws(RaftError) -> ClusterConfiguration? {
        guard let last = stored.last else { return snapshot?.configuration }
        return try ClusterConfiguration(decoding: last.payload)
    }

    /// Ids and addresses, as `1=a:7001,2=b:7001`.
    package var addressList: String { members.map { "\($0.id)=\($0.address)" }.joined(separator: ",") }
}
