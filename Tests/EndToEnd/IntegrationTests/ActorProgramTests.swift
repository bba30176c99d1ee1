import Foundation
import RaftCommandLine
import TestSupport
import Testing

/// An example under its own `dev` command.
private final class DevService {
    let directory: TemporaryDirectory
    private let program: String
    private var started: [RunningProgram] = []

    init(_ program: String) throws { (directory, self.program) = (try TemporaryDirectory(), program) }

    deinit { for process in started { process.signal(SIGKILL) } }

    func start(_ line: String, _ environment: [String: String] = [:], program: String? = nil) throws -> RunningProgram {
        let process = try RaftProgram.start(
            line.split(separator: " ").map(String.init), program: program ?? self.program, environment: environment,
            in: directory.path)
        started.append(process)
        return process
    }

    func run(_ line: String) async throws -> RaftProgram.Ending { try await start(line).ending() }

    func admin(_ line: String) async throws -> RaftProgram.Ending {
        try await start(line, program: "raft-admin").ending()
    }

    /// Counts once in the cluster `prod`. It asks again only after exit code 4, which promises that nothing happened.
    func count() async throws -> String {
        var text = ""
        try await eventually("a count is acknowledged") {
            let ending = try await start("count tea", ["RAFT_CONTEXT": "prod"]).ending()
            guard [0, 4].contains(ending.code) else { throw Unexpected("count: \(ending.code) \(ending.errors)") }
            text = ending.text
            return ending.code == 0
        }
        return text
    }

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
    @Test("The counter example needs no other program, stops at a signal, and keeps its total")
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

    @Test(
        "Hosts from bundles need the flags of their first start only once, also if it is interrupted", .exhaustive,
        .long)
    func bundles() async throws {
        struct Bundle: Decodable {
            let settings: [String: String]
            let members: String
        }
        let service = try DevService("CounterExample")
        let machines = zip(1..., try Ports.forTest(3)).map { "h\($0)=127.0.0.1:\($1)" }.joined(separator: " ")
        try #require(
            try await service.admin("bundle create --cluster prod --program /opt/Counter \(machines)").code == 0)
        func bundle(_ id: Int) throws -> Bundle {
            try JSONDecoder().decode(
                Bundle.self, from: Data(contentsOf: URL(filePath: service.directory.file("prod/h\(id).bundle"))))
        }
        func start(_ id: Int, first: String? = nil, data: String = "data") async throws -> RunningProgram {
            var variables = try bundle(id).settings
            (variables["RAFT_HEALTH"], variables["RAFT_DATA"]) = (nil, "\(data)-\(id)")
            if let first { (variables[first], variables["RAFT_MEMBERS"]) = ("1", try bundle(id).members) }
            let host = try service.start(
                "serve --cert prod/peer-\(id).pem --key prod/peer-\(id)-key.pem --ca prod/ca.pem --backup backups --every 2s",
                variables)
            try await eventually("host \(id) listens") {
                guard host.isRunning else { throw Unexpected(host.errors) }
                return host.errors.contains("listens on")
            }
            return host
        }
        func stop(_ hosts: [RunningProgram]) async throws {
            for host in hosts { host.signal(SIGTERM) }
            for host in hosts { #expect(try await host.ending().code == 0) }
        }
        func count(on hosts: [RunningProgram]) async throws -> String {
            try await eventually("all are ready", limit: .seconds(180)) {
                hosts.allSatisfy { $0.errors.contains("ready: every group") }
            }
            return try await service.count()
        }
        try FileManager.default.createDirectory(
            atPath: service.directory.file("backups"), withIntermediateDirectories: true)
        for id in 2...3 { try await stop([start(id, first: "RAFT_BOOTSTRAP")]) }
        try await stop([start(1, first: "RAFT_BOOTSTRAP")])
        var hosts = try await [start(1), start(2), start(3)]
        #expect(try await count(on: hosts) == "tea: 1\n")
        try await stop(hosts)
        hosts = try await [start(1), start(2), start(3)]
        #expect(try await count(on: hosts) == "tea: 2\n")
        #expect(try await service.admin("group list --context prod").text.contains("groups: 32"))

        // The second backup from now has begun after the count.
        func backups() -> [String] {
            hosts.flatMap { $0.errors.matches(of: /backup (\S+) is complete/).map { String($0.1) } }.sorted()
        }
        let before = backups().count
        try await eventually("two more backups", limit: .seconds(180)) { backups().count >= before + 2 }
        try await stop(hosts)
        let file = try #require(backups().last)
        // The third machine is not ready yet, and joins later.
        let members = try bundle(1).members.split(separator: ",").prefix(2).joined(separator: ",")
        for id in 1...2 {
            let line =
                "snapshot restore --supersede \(file) --id \(id) --cluster prod --data restored-\(id) --members \(members)"
            let refused = try await service.admin(line)
            #expect(refused.code == 1 && refused.errors.contains("give --host-count 2"), "\(refused.errors)")
            try #require(try await service.admin(line + " --host-count 2").code == 0)
        }
        hosts = try await [
            start(1, data: "restored"), start(2, data: "restored"), start(3, first: "RAFT_JOIN", data: "restored"),
        ]
        #expect(try await count(on: hosts) == "tea: 3\n")
        try await eventually("host 3 votes", limit: .seconds(180)) {
            try await service.admin("member may-stop 2 --context prod").code == 0
        }
    }

    @Test(
        "A damaged host rejoins once no group needs it; version, backup and retirement take one command each",
        .exhaustive, .long)
    func operations() async throws {
        let service = try DevService("CounterExample")
        let ports = try Ports.forTest(4)
        let machines = zip(1..., ports).map { "h\($0)=127.0.0.1:\($1)" }.joined(separator: " ")
        try #require(
            try await service.admin("bundle create --cluster prod --program /opt/Counter \(machines)").code == 0)
        let files = FileManager.default
        try files.createDirectory(atPath: service.directory.file("backups"), withIntermediateDirectories: true)
        func start(_ id: Int, _ flags: String = "") throws -> RunningProgram {
            let members = (1...max(id, 3)).map { "\($0)=127.0.0.1:\(ports[$0 - 1])" }.joined(separator: ",")
            return try service.start(
                "serve --id \(id) --cluster prod --listen 127.0.0.1:\(ports[id - 1]) --data data-\(id) --members \(members) --cert prod/peer-\(id).pem --key prod/peer-\(id)-key.pem --ca prod/ca.pem --backup backups --rejoin --hold-cluster-version \(flags)"
            )
        }
        func admin(_ line: String) async throws -> RaftProgram.Ending {
            try await service.admin("\(line) --context prod --timeout 20s")
        }
        func expect(_ text: String, from host: RunningProgram) async throws {
            try await eventually(text, limit: .seconds(180)) {
                guard host.isRunning else { throw Unexpected(host.errors) }
                return host.errors.contains(text)
            }
        }
        var hosts = try (1...3).map { try start($0, "--bootstrap") }
        for host in hosts { try await expect("ready: every group", from: host) }
        #expect(try await service.count() == "tea: 1\n")
        let status = try await admin("status").text
        #expect(status.contains("groups: 32"), "\(status)")
        // A new service begins with the newest version, although it is held.
        let versions = try await admin("cluster version").text
        #expect(versions.hasPrefix("the lowest versions of 32 groups:\ncluster version 8\n"), "\(versions)")
        let backup = try await admin("group backup")
        let path = try #require(backup.text.split(separator: " ").last?.dropLast(), "\(backup.errors)")
        #expect(files.fileExists(atPath: service.directory.file(String(path))))

        for host in hosts.dropFirst() {
            host.signal(SIGTERM)
            _ = try await host.ending()
        }
        try Data("damaged".utf8).write(to: URL(filePath: service.directory.file("data-3/vote")))
        hosts[2] = try start(3)
        try await expect("keeps its data until a leader takes it back", from: hosts[2])
        #expect(!files.fileExists(atPath: service.directory.file("data-3/damaged")))
        hosts[1] = try start(2)
        try await expect("until you delete it", from: hosts[2])
        try await eventually("host 3 votes again", limit: .seconds(180)) {
            try await admin("member may-stop 2").code == 0
        }
        #expect(try files.contentsOfDirectory(atPath: service.directory.file("data-3/damaged")).count == 1)

        #expect(try await admin("group replace-host 1").errors.contains("Add a host first"))
        try await expect("ready: every group", from: start(4, "--join"))
        try await eventually("host 1 is retired", limit: .seconds(300)) {
            try await admin("group replace-host 1").text.hasPrefix("host 1 is retired")
        }
        hosts[0].signal(SIGTERM)
        try await expect("forgetting host 1", from: hosts[1])
        #expect(try await service.count() == "tea: 2\n")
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
