internal import Raft
internal import RaftClient
internal import RaftTransport

/// The key-value servers of `raft dev`.
struct DevNodes: SupervisedCluster {
    let layout: DevLayout
    let program = "raft"
    let variables: [String: String] = [:]

    func untilReady(node: Int?) async throws -> ClusterStatus {
        let context = try ClusterContext.load(layout.contextFile)
        let client = try ClientOptions.client(context, .admin, timeout: .seconds(1))
        while true {
            // Wait for every node: otherwise a node that cannot start would go unnoticed.
            if let status = try? await Status.gather(client, context), status.leader != nil,
                status.nodes.allSatisfy({
                    $0.status != nil && $0.status?.unavailableReason == nil
                        || (node != nil && $0.id != node.map(UInt64.init))
                })
            {
                await client.close()
                return status
            }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    func currentLeader() async -> Int? {
        guard let context = try? ClusterContext.load(layout.contextFile),
            let client = try? ClientOptions.client(context, .admin, timeout: .milliseconds(500))
        else { return nil }
        let status = try? await Status.gather(client, context)
        await client.close()
        return (status?.leader).map(Int.init)
    }

    func leader(in status: ClusterStatus) -> Int? { status.leader.map(Int.init) }

    func report(_ status: ClusterStatus, processes: [Int: Int32], restarts: Bool) -> String {
        DevReport(layout: layout, status: status, processes: processes, restarts: restarts).text
    }

    func report(_ status: ClusterStatus, back node: Int, process: Int32) -> String {
        DevReport.back(node: node, process: process, leader: leader(in: status))
    }
}
