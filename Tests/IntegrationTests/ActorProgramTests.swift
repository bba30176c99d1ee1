import Foundation
import TestSupport
import Testing

/// An example under its own `dev` command.
private final class DevService {
    let directory: TemporaryDirectory
    private let program: String
    private var started: [RunningProgram] = []

    init(_ program: String) throws { (directory, self.program) = (try TemporaryDirectory(), program) }

    deinit { for process in started { process.signal(SIGKILL) } }

    func start(_ line: String, _ environment: [String: String] = [:]) throws -> RunningProgram {
        let process = try RaftProgram.start(
            line.split(separator: " ").map(String.init), program: program, environment: environment, in: directory.path)
        started.append(process)
        return process
    }

    func run(_ line: String) async throws -> RaftProgram.Ending { try await start(line).ending() }

    /// Returns once the hosts are ready, with their process ids.
    func dev(_ flags: String = "", _ environment: [String: String] = [:]) async throws -> (RunningProgram, [Int32]) {
        let dev = try start("dev \(flags)", environment)
        try await eventually("dev is ready", limit: .seconds(180)) {
            guard dev.isRunning else { throw Unexpected(dev.errors) }
            return dev.output.contains("Ready.")
        }
        return (dev, dev.output.matches(of: /127\.0\.0\.1:\d+ +(\d+)/).compactMap { Int32($0.1) })
    }

    var logs: String {
        (1...3).compactMap { try? String(contentsOfFile: directory.file("raft-dev/node-\($0).log"), encoding: .utf8) }
            .joined()
    }
}

@Suite("Programs of actors, as processes", .processes, .serialized, .timeLimit(.minutes(20)))
struct ActorProgramTests {
    @Test("The README's counter needs no other program, stops at a signal, and keeps its total")
    func counter() async throws {
        let service = try DevService("CounterExample")
        var totals: [Int] = []
        for _ in 1...2 {
            let (dev, _) = try await service.dev("--nodes 1", ["RAFT_AUDIT": "of-another-cluster"])
            try await eventually("a count is acknowledged") {
                let ending = try await service.run("count tea")
                guard ending.code == 0 || ending.isTemporary else { throw Unexpected(ending.errors) }
                totals += ending.text.matches(of: /tea: (\d+)/).compactMap { Int($0.1) }
                return ending.code == 0
            }
            dev.signal(SIGINT)
            #expect(try await dev.ending().code == 0)
        }
        #expect(totals.count == 2 && totals[0] < totals[1])
        #expect(service.logs.contains("stopping: SIGTERM"))
        #expect(!FileManager.default.fileExists(atPath: service.directory.file("of-another-cluster")))
    }

    @Test("Mistakes end with the exit codes of raft, and say what to do")
    func mistakes() async throws {
        let service = try DevService("CounterExample")
        for (line, code, text) in [("serve", 2, "RAFT_ID"), ("count", 2, "<name>"), ("count a", 1, "`dev`")] {
            let ending = try await service.start(line, ["RAFT_CONTEXT": "missing"]).ending()
            #expect(ending.code == code && ending.errors.contains(text), "\(ending.errors)")
        }
    }

    @Test("A host reopens its audit log at SIGHUP, and ends with success at SIGTERM", .long)
    func signals() async throws {
        let service = try DevService("CounterExample")
        let (dev, _) = try await service.dev("--nodes 1")
        dev.signal(SIGINT)
        let address = try #require(try await dev.ending().text.firstMatch(of: /127\.0\.0\.1:\d+/)).0
        let (folder, audit) = ("raft-dev/certificates", service.directory.file("audit"))
        let host = try service.start(
            "serve --id 1 --cluster dev --listen \(address) --members 1=\(address) --data raft-dev/node-1 --audit audit",
            [
                "RAFT_CERT": "\(folder)/node-1.pem", "RAFT_KEY": "\(folder)/node-1-key.pem",
                "RAFT_CA": "\(folder)/ca.pem",
            ])
        try await eventually("the host is ready") { host.errors.contains("ready: every group") }
        try FileManager.default.removeItem(atPath: audit)
        host.signal(SIGHUP)
        try await eventually("the audit log is back") { FileManager.default.fileExists(atPath: audit) }
        host.signal(SIGTERM)
        #expect(try await host.ending().code == 0 && host.errors.hasSuffix("stopped\n"))
    }

    @Test("While hosts and workers are killed, no job is lost, added twice or held by two workers", .long)
    func jobs() async throws {
        let service = try DevService("JobQueueExample")
        let (dev, hosts) = try await service.dev()
        var workers = try (1...3).map { _ in try service.start("work laundry") }
        for (round, host) in hosts.enumerated() {
            let texts = (1...40).map { "job-\(round)-\($0)" }
            let adding = try service.start("add laundry --delay \(round % 2) " + texts.joined(separator: " "))
            try await eventually("jobs are added") { adding.output.contains("added \(texts[10])") }
            kill(host, SIGKILL)
            workers[round].signal(SIGKILL)
            workers.append(try service.start("work laundry"))
            #expect(try await adding.ending().text.hasSuffix("as job \(40 * (round + 1))\n"))
            try await eventually("the host is back") { dev.errors.contains("node \(round + 1) is back") }
        }
        try await eventually("every job has a notice", limit: .seconds(120)) {
            Set(service.logs.matches(of: /: (\S+) is finished/).map(\.1)).count == 120
        }
        #expect(Set(service.logs.matches(of: /notice (\S+): \S+ is finished/).map(\.1)).count == 120)
        let lines = workers.flatMap { $0.output.split(separator: "\n") }
        #expect(Set(lines).count == lines.count, "an attempt went to two workers, or a job was finished twice")
    }

    @Test("While hosts are killed, transfers neither lose nor make money", .long)
    func bank() async throws {
        let service = try DevService("BankExample")
        let (dev, hosts) = try await service.dev()
        try #require(try await service.run("deposit ann 100").text == "done(balance: 100)\n")
        var sentCount = 0
        for (round, host) in hosts.enumerated() {
            let transfers = try (1...5).map { _ in try service.start("transfer ann bob 1") }
            try await eventually("a transfer has ended") { transfers.contains { !$0.isRunning } }
            kill(host, SIGKILL)
            for transfer in transfers where try await transfer.ending().code == 0 { sentCount += 1 }
            try await eventually("the host is back") { dev.errors.contains("node \(round + 1) is back") }
        }
        let left = try #require(Int(try await service.run("balance ann").text.dropLast()))
        #expect(sentCount > 0 && (sentCount...15).contains(100 - left))
        try await eventually("the money has arrived") { try await service.run("balance bob").text == "\(100 - left)\n" }
    }
}
