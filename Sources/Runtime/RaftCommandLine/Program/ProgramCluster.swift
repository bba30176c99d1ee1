internal import Raft
package import RaftRouting
internal import RaftTransport

/// The nodes or hosts that a ``DevCommand`` runs.
package protocol ProgramCluster: Sendable {
    associatedtype State: Sendable

    /// What the help calls one process.
    static var noun: String { get }
    /// A further paragraph for the help.
    static var help: String? { get }
    /// The variables of `serve` that the nodes take from the environment.
    static var inherited: [String] { get }
    /// Whether a new cluster gets free ports by default, instead of those from 7001 on.
    static var usesFreePorts: Bool { get }
    /// Checks the program, and returns the names by which it knows its own data: its state machine, or its kinds of actors.
    /// The key-value server has none.
    static func kinds() throws -> [String]

    init(layout: DevLayout)

    var layout: DevLayout { get }
    /// The name that the program puts before its errors.
    var program: String { get }
    /// Environment variables to replace for the nodes.
    var variables: [String: String] { get }

    /// Waits until the cluster serves clients and the nodes answer.
    ///
    /// - Parameter node: the only node that must answer; nil means all.
    func untilReady(node: Int?) async throws -> State
    /// The node to stop last; nil if there is none, or no node answers quickly.
    func currentLeader() async -> Int?
    func leader(in state: State) -> Int?
    /// The text for a cluster that has become ready.
    func report(_ state: State, processes: [Int: Int32], restarts: Bool) -> String
    /// Called before the nodes start. Returns work that runs until they have stopped, or until it returns the report of a
    /// difference between them.
    func prepareWatch() throws -> @Sendable () async -> String?
}

extension ProgramCluster {
    package static var help: String? { nil }
    package static var inherited: [String] { usuallyInherited }
    package static var usesFreePorts: Bool { true }

    package static var usuallyInherited: [String] {
        ["RAFT_ELECTION_TIMEOUT", "RAFT_HEARTBEAT", "RAFT_HOLD_CLUSTER_VERSION", "RAFT_LOG_LEVEL"]
    }

    package var program: String { programName }
    package var variables: [String: String] { usualVariables }

    package func prepareWatch() -> @Sendable () async -> String? { { nil } }

    /// Empties the settings that are meant for another cluster, such as its folder of backups.
    package var usualVariables: [String: String] {
        var variables: [String: String] = [:]
        for name in Console.variableNames where name.hasPrefix("RAFT_") && !Self.inherited.contains(name) {
            variables[name] = ""
        }
        variables["RAFT_CONTEXT"] = layout.contextFile
        return variables
    }

    package func withAdministrator<Value>(_ body: (AdminClient) async throws -> Value) async throws -> Value {
        let files = try ClusterContext.load(layout.contextFile).tls(.admin).files
        return try await withAdminClient(endpoints: layout.addresses, tls: files, body)
    }

    /// - Parameter advice: how to try the cluster.
    package func report(processes: [Int: Int32], restarts: Bool, advice: String) -> String {
        let file = DevLayout.shown(layout.contextFile)
        let isFound = file == "raft-dev/context.json" && Console.setting(Console.environment("RAFT_CONTEXT")) == nil
        return """
            \(layout.table(processes: processes).text(color: Console.usesColor))
            Ready. Run clients in another terminal, \(isFound ? "in this directory" : "with RAFT_CONTEXT=\(ShellWord.quoted(layout.contextFile))")
            \(advice)
            A node that you kill \(restarts ? "comes back" : "stays down (--no-restart)").
            Ctrl-C stops the nodes; the same command starts them again with their data.

            """
    }

    /// The message for a node that is ready again after a restart.
    package func report(_ state: State, back node: Int, process: Int32) -> String {
        let text = "node \(node) is back (process \(process))"
        guard let leader = leader(in: state) else { return text }
        return "\(text); \(leader == node ? "it" : "node \(leader)") leads"
    }
}
