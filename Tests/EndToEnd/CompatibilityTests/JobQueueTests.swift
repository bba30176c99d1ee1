import Foundation
import TestSupport
import Testing

@testable import IntegrationTests

@Suite("The job queue, as processes", .long, .processes, .serialized, .timeLimit(.minutes(20)))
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
            let leader = try await queue.leader()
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
                "snapshot", "restore", "--supersede", "backup", "--id", "\(id)", "--cluster", "jobs", "--data",
                "new-\(id)",
                "--members", members)
            try queue.start(id, "new")
        }
        try await queue.work(until: ["saved"])
        try await queue.add(["recovered"], in: 2)
        let id = try await queue.leader()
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
