import RaftCommandLine
import RaftStorage
import TestSupport
import Testing

@testable import RaftActors

private struct Nothing: ReplicatedActor {
    static let kind = "nothing"
    static let messages: [any ActorMessage<Self>.Type] = []
}

private struct Dev: ParsableCommand {
    @Option var version = 0
}
private struct Actor: ParsableCommand {}

private enum Empty: ActorProgram {
    static let actors: [any ReplicatedActor.Type] = [Nothing.self]
    static let commands: [any ParsableCommand.Type] = [Dev.self, Actor.self]
    static func allows(_ call: ActorCall) -> Bool { false }
}

@Suite("The settings of a program's host", .heavy)
struct ServedHostTests {
    private static let required = [
        "RAFT_ID": "1", "RAFT_CLUSTER": "dev", "RAFT_LISTEN": "127.0.0.1:1", "RAFT_DATA": "data", "RAFT_CERT": "cert",
        "RAFT_KEY": "key", "RAFT_CA": "ca", "RAFT_MEMBERS": "1=a:1,2=b:1",
    ]

    private func plan(
        _ line: String, _ variables: [String: String] = [:],
        defaults: (inout HostOptions, inout Configuration) -> Void = { _, _ in }
    ) throws -> HostPlan {
        let flags = try ServeCommand<ServedHost<Empty>>.parse(line.split(separator: " ").map(String.init)).flags
        return try HostPlan(
            SettingValues(flags: flags) { variables[$0] ?? Self.required[$0] }, defaults: defaults, version: 3)
    }

    @Test("A program has --version, and its own commands may have one of their own")
    func version() throws {
        let error = try #require(throws: (any Error).self) { _ = try ProgramCommand<Empty>.parseAsRoot(["--version"]) }
        #expect(ProgramCommand<Empty>.message(for: error).hasPrefix("service version \(Empty.version), swift-raft 0."))
        let own = try ProgramCommand<Empty>.parseAsRoot(["dev", "--version", "7"])
        #expect((own as? Dev)?.version == 7)
    }

    @Test("The log has a level and a format, and no level loses audit records")
    func log() throws {
        let quiet = try plan("--log-format json", ["RAFT_LOG_LEVEL": "ERROR"])
        #expect(
            quiet.serve.log.level == .error && quiet.serve.log.format == .json
                && quiet.serve.process.logsAuditAtEveryLevel)
        #expect(throws: Failure(.usage, #"--log-format "xml": write one of text, json"#)) {
            try plan("--log-format xml")
        }
    }

    @Test("A flag wins over its variable, and that over the program's default")
    func precedence() throws {
        let plan = try plan("--zone flag", ["RAFT_ZONE": "variable", "RAFT_AUDIT": "variable"]) { host, groups in
            (host.configuration.zone, host.audit, host.health) = ("program", "program", "program")
            (groups.maximumSessions, groups.applicationVersion) = (7, 9)
        }
        #expect(
            [plan.host.zone, plan.serve.process.audit, plan.serve.process.health] == [
                "flag", "variable", "program",
            ])
        #expect(plan.serve.process.node.maximumSessions == 7 && plan.serve.process.node.applicationVersion == 3)
    }

    @Test("Each variable changes the plan, and its flag does the same")
    func flags() throws {
        func text(_ variables: [String: String]) throws -> String {
            let values = SettingValues(flags: ["--members": "1=a:1"]) { variables[$0] ?? Self.required[$0] }
            return "\(try HostPlan(values, defaults: { _, _ in }, version: 3))"
        }
        // Several at once, because parsing is slow in a debug build. Their values differ, so a mix-up shows.
        for flags in [
            ["--bootstrap", "--leader-zones a", "--replace-hosts-after never", "--crl c", "--memory-limit 1GiB"],
            ["--join", "--replace-hosts-after 5s", "--election-timeout 3s", "--heartbeat 50ms"],
            ["--only-listed-hosts", "--clock-drift 5", "--snapshot-rate 100000", "--identities i"],
            ["--no-group-moves", "--max-snapshot-bytes 9", "--scrub-interval 1h", "--max-effects 2"],
            ["--hold-cluster-version", "--effect-timeout 2s", "--metrics a:2", "--health h", "--tls-min 1.2"],
            ["--no-compression", "--rejoin", "--backup b", "--peer-listen a:3", "--max-connections 99"],
        ] {
            var variables: [String: String] = [:]
            for flag in flags {
                let (words, before) = (flag.split(separator: " ").map(String.init) + ["1"], try text(variables))
                variables[Setting.variable(of: words[0])] = words[1]
                #expect(try text(variables) != before, "\(flag)")
            }
            let parsed = try plan("--members 1=a:1 " + flags.joined(separator: " "))
            #expect(try text(variables) == "\(parsed)")
        }
    }

    @Test(
        "A wrong setting is refused by the name of its flag",
        arguments: [
            "--id 0", "--members 2=b:1", "--bootstrap --join", "--heartbeat 1s", "--leader-zones a,,b", "--every 1h",
            "--replace-hosts-after 5", "--replace-hosts-after 5s --no-group-moves", "--max-effects 0", "--listen a",
        ])
    func refusals(line: String) throws {
        let failure = try #require(throws: Failure.self) { try plan(line) }
        #expect(failure.code == .usage && failure.message.contains(line.prefix { $0 != " " }))
    }

    @Test("Another folder for backups does not turn the program's encryption off")
    func encryption() {
        #expect(throws: Failure.self) {
            try plan("--backup elsewhere") { host, _ in
                host.backup = BackupSettings(directory: "backups")
                host.backup?.encrypt = ["age"]
            }
        }
    }

    @Test("A variable that only the key-value server has gives a warning")
    func foreignVariables() {
        let warnings = SettingValues.misspelled(
            ["RAFT_WITNESS", "RAFT_KEEP", "RAFT_MAX_EFFECTS"], for: .host, program: "shop")
        #expect(warnings == ["RAFT_WITNESS is not a setting and has no effect; `shop serve --help` lists them"])
    }

    @Test("A program's own command wins over ours of the same name")
    func ownCommand() throws {
        #expect(try ProgramCommand<Empty>.parseAsRoot(["dev"]) is Dev)
        #expect(try ProgramCommand<Empty>.parseAsRoot(["actor"]) is Actor)
        #expect(try ProgramCommand<Empty>.parseAsRoot(["serve"]) is ServeCommand<ServedHost<Empty>>)
    }

    @Test("A later start needs only the host's own address, unless it accepts only listed hosts")
    func withoutList() throws {
        let later = try plan("--advertise a:1", ["RAFT_MEMBERS": ""])
        #expect(later.serve.process.hosts == [1: "a:1"] && later.host.recallsHosts)
        #expect(try !plan("--advertise a:1").host.recallsHosts)
        for line in ["", "--advertise a:1 --bootstrap", "--advertise a:1 --only-listed-hosts"] {
            let failure = #expect(throws: Failure.self) { try plan(line, ["RAFT_MEMBERS": ""]) }
            #expect(failure?.message.contains("--members") == true)
        }
    }

    @Test(
        "A host refuses an empty directory without a flag, and the certificate of another cluster",
        arguments: [("", "no data in"), ("--join --cluster prod", "correct --cluster")])
    func files(more: String, text: String) async throws {
        let directory = try TemporaryDirectory()
        let layout = try DevLayout.make(directory.path, addresses: ["127.0.0.1:1"])
        let line = layout.serveArguments(1, data: directory.file("data")).dropFirst().joined(separator: " ")
        let plan = try plan("\(line) \(more)")
        let error = await #expect(throws: RaftError.self) {
            try await withActorHost(
                Empty.self, plan.serve.process, plan.host, on: TLSPlatform(), logger: Logger(label: "test")
            ) { _ in }
        }
        #expect(error?.message.contains(text) == true, "\(error?.message ?? "")")
    }
}
