import Raft
import RaftProtocol
import RaftTransport

extension RPCStatus {
    static func notLeader(_ id: UInt64? = nil, at address: String? = nil) -> RPCStatus {
        RPCStatus(
            RaftError(
                .notLeader, "not the leader in term 9",
                leader: id.map { LeaderHint(id: NodeID($0), address: address) }))
    }
}
