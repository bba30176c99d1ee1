import Foundation
import TestSupport
import Testing

@testable import RaftCommand

/// The job queue of 0.3.0, an application on single nodes, with what an operator has.
final class Queue {
    let directory: TemporaryDirectory
    /// The program of the nodes and clients that are started next.
    var program = "ReleasedJobQueue"
    var environment: [String: String] = [:]
    private let port: Int
    private(set) var nodes: [Int: RunningProgram] = [:]
    /// Every node that was started.
    private(set) var started: [RunningProgram] = []

    init() async throws {
        directory = try TemporaryDirectory()
        // The example needs consecutive ports. These are below those of other tests, of programs and of outgoing connections.
        let free = stride(from: 10_000, to: 11_000, by: 4).shuffled().first { first in
            (first..<first + 4).allSatisfy { Ports.isFree(UInt16($0)) }
        }
        port = try #require(free)
        try await raft("cert", "ca", "--name", "test")
        for (role, name, file) in (1...4).map({ ("peer", "\($0)", "node-\($0)") }) + [
            ("client", "app", "client"), ("admin", "ops", "admin"),
        ] {
            try await raft(
                "cert", "issue", "--cluster", "jobs", "--role", role, "--name", name, "--cert", "\(file).pem", "--key",
                "\(file)-key.pem")
        }
        try ClusterContext(
            cluster: "jobs", endpoints: (1...3).map(address), ca: "ca.pem", client: nil,
            admin: .init(certificate: "admin.pem", key: "admin-key.pem")
        ).write(directory.file("context.json"))
    }

    func address(_ id: Int) -> String { "127.0.0.1:\(port + id - 1)" }

    func run(_ arguments: [String]) async throws -> RaftProgram.Ending {
        try await RaftProgram.run(
            arguments, environment: ["RAFT_CONTEXT": directory.file("context.json")], in: directory.path)
    }

    /// Repeats a command while the cluster is unavailable.
    @discardableResult func raft(_ arguments: String...) async throws -> String {
        var text = ""
        try await eventually("\(arguments)") {
            let ending = try await self.run(arguments)
            guard ending.code == 0 || ending.isTemporary else {
                throw Unexpected("\(arguments): \(ending.code) \(ending.errors)")
            }
            text = ending.text
            return ending.code == 0
        }
        return text
    }

    /// Waits until the status names a leader.
    func leader() async throws -> Int {
        var leader: Int?
        try await eventually("there is a leader") {
            let status = try await self.raft("status", "-o", "json")
            leader = status.firstMatch(of: /"leader":(\d)/).flatMap { Int($0.1) }
            return leader != nil
        }
        return try #require(leader)
    }

    func example(_ arguments: [String]) throws -> RunningProgram {
        try RaftProgram.start(
            arguments, program: program,
            environment: ["CERTIFICATES": ".", "PORT": "\(port)"].merging(environment) { $1 },
            in: directory.path)
    }

    func start(_ id: Int, _ data: String, _ more: String...) throws {
        started.append(try example(["node", "\(id)", "\(data)-\(id)"] + more))
        nodes[id] = started.last
    }

    func kill(_ ids: [Int]) async throws {
        for node in ids.compactMap({ nodes.removeValue(forKey: $0) }) {
            node.signal(SIGKILL)
            _ = try await node.ending()
        }
    }

    func add(_ texts: [String], in seconds: Int) async throws {
        let ending = try await example(["add", "\(seconds)"] + texts).ending()
        guard ending.code == 0 else { throw Unexpected(ending.text) }
    }

    /// The ids of the notices of each job.
    var notices: [String: Set<String>] {
        started.flatMap { $0.output.matches(of: /notice (\S+): (\S+) is finished/) }
            .reduce(into: [:]) { $0[String($1.2), default: []].insert(String($1.1)) }
    }

    func work(until texts: [String]) async throws {
        let worker = try example(["work"])
        defer { worker.signal(SIGKILL) }
        try await eventually("the notices of \(texts)", limit: .seconds(120)) {
            Set(self.notices.keys).isSuperset(of: texts)
        }
    }
}
