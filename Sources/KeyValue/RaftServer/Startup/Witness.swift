package import Raft
internal import RaftClient
package import RaftKeyValue
package import RaftTransport

/// What a server does differently as a witness.
package enum Witness {
    /// The same methods, each of which answers that this node has no data, and says who leads.
    package static func refusing(_ table: ServiceTable, of node: RaftNode<KeyValueMachine>) -> ServiceTable {
        table.refusing { [weak node] in refusal(of: node) }
    }

    static func refusal(of node: RaftNode<KeyValueMachine>?) -> RPCStatus {
        let status = node?.status
        if let status, let reason = status.noLeaderReason {
            return RPCStatus(RaftError(.notLeader, "node \(status.id), a witness, knows no leader: \(reason)"))
        }
        return RPCStatus(
            RaftError(
                .notLeader, "node \(status?.id ?? 0) is a witness and holds no data; ask another member",
                leader: status?.leader))
    }
}
