import RaftCommandLine
import TestSupport
import Testing

@testable import RaftActors

@Suite("The settings of a program's host", .heavy)
struct HostPlanTests {
    private static let required = [
        "RAFT_ID": "1", "RAFT_CLUSTER": "dev", "RAFT_LISTEN": "127.0.0.1:1", "RAFT_DATA": "data", "RAFT_CERT": "cert",
        "RAFT_KEY": "key", "RAFT_CA": "ca", "RAFT_MEMBERS": "1=a:1,2=b:1",
    ]

    private func plan(
        _ line: String, _ variables: [String: String] = [:],
        defaults: (inout HostOptions, inout Configuration) -> Void = { _, _ in }
    ) throws -> HostPlan {
        try HostPlan(
            HostFlags.parse(line.split(separator: " ").map(String.init)),
            ServeValues { variables[$0] ?? Self.required[$0] }, defaults: defaults)
    }

    @Test("A flag wins over its variable, and that over the program's default")
    func precedence() throws {
        let plan = try plan("--zone flag", ["RAFT_ZONE": "variable", "RAFT_AUDIT": "variable"]) { host, groups in
            (host.configuration.zone, host.audit, host.health) = ("program", "program", "program")
            groups.maximumSessions = 7
        }
        #expect(
            [plan.options.configuration.zone, plan.options.audit, plan.options.health] == [
                "flag", "variable", "program",
            ])
        var groups = Configuration(id: 1, cluster: "dev")
        groups.applicationVersion = 3
        plan.configure(&groups)
        #expect(groups.maximumSessions == 7 && groups.applicationVersion == 3)
    }

    @Test("Each variable changes the plan, and its flag does the same")
    func flags() throws {
        let alone = try HostFlags.parse(["--members", "1=a:1"])
        func text(_ variables: [String: String]) throws -> String {
            let plan = try HostPlan(alone, ServeValues { variables[$0] ?? Self.required[$0] }) { _, _ in }
            return "\(plan)"
        }
        // Several at once, because parsing is slow in a debug build. Their values differ, so a mix-up shows.
        for flags in [
            ["--bootstrap", "--leader-zones a", "--replace-hosts-after never", "--crl c"],
            ["--join", "--replace-hosts-after 5s", "--election-timeout 3s", "--heartbeat 50ms"],
            ["--only-listed-hosts", "--clock-drift 5", "--snapshot-rate 100000", "--identities i"],
            ["--no-group-moves", "--max-snapshot-bytes 9", "--scrub-interval 1h", "--max-effects 2"],
            ["--hold-cluster-version", "--effect-timeout 2s", "--metrics a:2", "--health h", "--tls-min 1.2"],
            ["--no-compression", "--backup b", "--peer-listen a:3", "--max-connections 99"],
        ] {
            var variables: [String: String] = [:]
            for flag in flags {
                let (words, before) = (flag.split(separator: " ").map(String.init) + ["1"], try text(variables))
                variables[ServeValues.variable(words[0])] = words[1]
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
        let warnings = HostFlags.misspelled(["RAFT_WITNESS", "RAFT_KEEP", "RAFT_MAX_EFFECTS"], program: "shop")
        #expect(warnings == ["RAFT_WITNESS is not a setting and has no effect; `shop serve --help` lists them"])
    }

    @Test("A host refuses an empty directory without a flag, and the certificate of another cluster")
    func files() throws {
        let directory = try TemporaryDirectory()
        let layout = try DevLayout.make(directory.path, addresses: ["127.0.0.1:1"])
        let line = layout.serveArguments(1, data: directory.file("data")).dropFirst().joined(separator: " ")
        for flag in ["--join", "--bootstrap"] { try plan("\(line) \(flag)").checkFiles() }
        for (more, text) in [("", "no data in"), ("--join --cluster prod", "is for cluster \"dev\"")] {
            let failure = #expect(throws: Failure.self) { try plan("\(line) \(more)").checkFiles() }
            #expect(failure?.message.contains(text) == true)
        }
    }
}
