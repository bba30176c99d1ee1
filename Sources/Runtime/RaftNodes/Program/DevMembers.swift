internal import RaftCommandLine
internal import RaftProtocol
internal import RaftRouting

/// The nodes of a program's `dev` command. Its state is the id of their leader.
struct DevMembers<Program: NodeProgram>: ProgramCluster {
    static var noun: String { "node" }
    static var help: String? { nil }
    static func kinds() -> [String] { ["\(Program.self)"] }

    let layout: DevLayout

    var variables: [String: String] { usualVariables }

    func untilReady(node: Int?) async throws -> Int {
        try await withAdministrator { client in
            while true {
                let statuses = await statuses(client)
                let awaited = node.map { [statuses[$0 - 1]] } ?? statuses
                let serve = awaited.allSatisfy { $0 != nil && $0?.unavailableReason == nil }
                if serve, let leader = Self.leader(among: statuses) { return leader }
                try await Task.sleep(for: .milliseconds(50))
            }
        }
    }

    func currentLeader() async -> Int? { try? await withAdministrator { Self.leader(among: await statuses($0)) } }

    func leader(in state: Int) -> Int? { state }

    func report(_ leader: Int, processes: [Int: Int32], restarts: Bool) -> String {
        report(processes: processes, restarts: restarts, advice: "Node \(leader) leads; `raft status` shows more.")
    }

    /// Nil for each node that does not answer.
    private func statuses(_ client: AdminClient) async -> [MemberStatus?] {
        var statuses: [MemberStatus?] = []
        for address in layout.addresses {
            statuses.append(try? await client.status(of: address, timeout: .milliseconds(500)))
        }
        return statuses
    }

    private static func leader(among statuses: [MemberStatus?]) -> Int? {
        statuses.firstIndex { $0 != nil && $0?.leader?.id == $0?.id }.map { $0 + 1 }
    }
}
