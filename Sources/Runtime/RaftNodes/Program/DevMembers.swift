internal import RaftCommandLine
internal import RaftProtocol

/// The nodes of a program's `dev` command.
struct DevMembers<Program: NodeProgram>: NodeCluster {
    static func kinds() -> [String] { ["\(Program.self)"] }

    let layout: DevLayout

    func report(_ statuses: [MemberStatus?], processes: [Int: Int32], restarts: Bool) -> String {
        let leader = leader(in: statuses).map { "Node \($0) leads; " } ?? ""
        return report(processes: processes, restarts: restarts, advice: "\(leader)`raft status` shows more.")
    }
}
