import Foundation
import RaftRuntime

/// Reads the node's settings from the environment.
enum Settings {
    static func optional(_ name: String) -> String? { ProcessInfo.processInfo.environment[name] }

    static func required(_ name: String) throws -> String {
        guard let value = optional(name) else { throw RaftError(.invalidConfiguration, "set \(name)") }
        return value
    }

    static func nodeID(_ text: some StringProtocol) throws -> NodeID {
        guard let number = UInt64(text) else { throw RaftError(.invalidConfiguration, "'\(text)' is not a node id") }
        return NodeID(number)
    }

    /// What the node does if its directory is empty: join a cluster, create one, or refuse to start.
    static func members() throws -> InitialMembers {
        if optional("RAFT_JOIN") == "1" { return .join }
        guard optional("RAFT_BOOTSTRAP") == "1" else { return .mustHaveData }
        let voters = try required("RAFT_MEMBERS").split(separator: ",").map { member in
            let parts = member.split(separator: "=")
            guard parts.count == 2 else { throw RaftError(.invalidConfiguration, "'\(member)' is not ID=HOST:PORT") }
            return (id: try nodeID(parts[0]), address: String(parts[1]))
        }
        return InitialMembers(voters)
    }
}
