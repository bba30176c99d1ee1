import TestSupport
import Testing

@testable import IntegrationTests

extension ServedCluster {
    /// The hosts of a service of actors, not started yet.
    static func ofActors(_ program: String, count: Int = 3) async throws -> ServedCluster {
        let hosts = try await ServedCluster(count, electionTimeout: .seconds(2))
        hosts.program = program
        return hosts
    }

    func untilEveryGroupLeads() async throws {
        try await eventually("every group has a leader", limit: .seconds(180)) {
            programs.keys.allSatisfy { log(of: $0).contains("ready: every group") }
        }
    }

    /// Restores the file `backup` into a directory `restored-ID` for each host.
    func restoreEveryHost() async throws {
        for id in addresses.keys {
            try await require(
                "snapshot", "restore", "--supersede", "backup", "--id", "\(id)", "--cluster", "test", "--data",
                "restored-\(id)",
                "--members", members)
        }
    }

    /// Starts one of the service's own commands.
    func startClient(_ arguments: [String]) throws -> RunningProgram {
        try RaftProgram.start(
            arguments, program: program, environment: ["RAFT_CONTEXT": file("context.json")], in: directory.path)
    }

    /// Runs one of the service's own commands, which must succeed, and returns its output.
    func call(_ arguments: [String]) async throws -> String {
        let ending = try await startClient(arguments).ending()
        try #require(ending.code == 0, "\(arguments): \(ending.errors)")
        return ending.text
    }
}
