import Foundation
import TestSupport
import Testing

@testable import RaftCommand

/// The example's processes, with what an operator has.
private final class Queue {
    let directory: TemporaryDirectory
    private let port: Int
    private var nodes: [Int: RunningProgram] = [:]
    /// Every node that was started.
    private var started: [RunningProgram] = []

    init() async throws {
        directory = try TemporaryDirectory()
        // Below the ports that the system gives out, so that no connection takes one.
        port = 20_000 + 4 * Int.random(in: 0..<1500)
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
            guard [0, 4, 5].contains(ending.code) else {
                throw Unexpected("\(arguments): \(ending.code) \(ending.errors)")
            }
            text = ending.text
            return ending.code == 0
        }
        return text
    }

    func example(_ arguments: [String]) throws -> RunningProgram {
        try RaftProgram.start(
            arguments, program: "JobQueueExample", environment: ["CERTIFICATES": ".", "PORT": "\(port)"],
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

@Suite("The job queue, as processes", .processes, .serialized, .timeLimit(.minutes(10)))
struct JobQueueTests {
    @Test("While leaders and workers are killed, no job is lost or held by two workers, and each notice arrives")
    func kills() async throws {
        let queue = try await Queue()
        for id in 1...3 { try queue.start(id, "data") }
        var workers = try (1...3).map { _ in try queue.example(["work"]) }
        var texts: [String] = []
        let roundCount = ProcessInfo.processInfo.environment["RAFT_JOB_ROUNDS"].flatMap { Int($0) } ?? 3
        for round in 1...roundCount {
            let new = (1...60).map { "job-\(round)-\($0)" }
            texts += new
            let adding = try queue.example(["add", "\(round % 2)"] + new)
            try await eventually("jobs are added") { adding.output.contains("added \(new[20])") }
            let status = try await queue.raft("status", "-o", "json")
            let leader = try #require(status.firstMatch(of: /"leader":(\d)/).flatMap { Int($0.1) })
            try await queue.kill([leader])
            workers[round - 1].signal(SIGKILL)
            workers.append(try queue.example(["work"]))
            try queue.start(leader, "data")
            #expect(try await adding.ending().code == 0)
        }
        try await queue.work(until: texts)
        #expect(queue.notices.count == texts.count && queue.notices.values.allSatisfy { $0.count == 1 })
        let lines = workers.flatMap { $0.output.split(separator: "\n") }
        #expect(Set(lines).count == lines.count, "an attempt went to two workers, or a job was finished twice")
        for worker in workers { worker.signal(SIGKILL) }
        try await queue.kill([1, 2, 3])
    }

    @Test("With raft alone an operator adds a member, saves and restores a backup, reads the log, and recovers")
    func operating() async throws {
        let queue = try await Queue()
        for id in 1...3 { try queue.start(id, "data") }
        try await queue.add(["saved"], in: 2)
        try queue.start(4, "data", "join")
        try await queue.raft("member", "add", "4", queue.address(4), "--promote", "--timeout", "60s")
        #expect(try await queue.raft("member", "list").contains(queue.address(4)))
        try await queue.raft("cluster", "version")
        try await queue.raft("cert", "reload")
        try await queue.raft("snapshot", "save", "backup")
        #expect(try await queue.raft("snapshot", "inspect", "backup").contains("own state machine"))
        try await queue.kill([1, 2, 3, 4])

        let members = (1...3).map { "\($0)=\(queue.address($0))" }.joined(separator: ",")
        for id in 1...3 {
            try await queue.raft(
                "snapshot", "restore", "backup", "--id", "\(id)", "--cluster", "jobs", "--data", "new-\(id)",
                "--members", members)
            try queue.start(id, "new")
        }
        try await queue.work(until: ["saved"])
        try await queue.add(["recovered"], in: 2)
        let status = try await queue.raft("status", "-o", "json")
        let id = try #require(status.firstMatch(of: /"leader":(\d)/).flatMap { Int($0.1) })
        try await queue.kill([1, 2, 3])

        #expect(try await queue.raft("log", "dump", "--data", "new-\(id)").contains("session-command"))
        try await queue.raft("log", "verify", "--data", "new-\(id)")
        let serve = try await queue.run([
            "serve", "--id", "\(id)", "--cluster", "jobs", "--listen", queue.address(id), "--data", "new-\(id)", "--ca",
            "ca.pem",
            "--cert", "node-\(id).pem", "--key", "node-\(id)-key.pem",
        ])
        #expect(serve.code != 0 && serve.errors.contains("state machine Jobs") && !serve.errors.contains("skip"))
        // As a program of an earlier release leaves it.
        try FileManager.default.removeItem(atPath: queue.directory.file("new-\(id)/machine"))
        try await queue.raft("recover", "apply", "--data", "new-\(id)", "--into", "last-\(id)", "--yes")
        try queue.start(id, "last", "join")
        try await queue.work(until: ["recovered"])
        #expect(!FileManager.default.fileExists(atPath: queue.directory.file("last-\(id).recover")))
        try await queue.kill([id])
    }
}
