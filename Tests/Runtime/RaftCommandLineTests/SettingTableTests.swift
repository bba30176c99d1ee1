import ArgumentParser
import Foundation
import Raft
import RaftProcess
import RaftStorage
import RaftTransport
import TestSupport
import Testing

@testable import RaftCommandLine

private enum Server: ServedProcess {
    static let kind = NodeStart.Starter.server
    static let configuration = CommandConfiguration(commandName: "serve")
    static func run(_ values: SettingValues) {}
}

@Suite("The table of settings")
struct SettingTableTests {
    static let complete = [
        "--id", "2", "--listen", "127.0.0.1:7002", "--data", "d", "--cert", "c.pem", "--key", "k.pem", "--ca", "ca.pem",
        "--cluster", "prod",
    ]
    static let members = ["--members", "1=127.0.0.1:7001,2=127.0.0.1:7002"]

    private func configuration(
        _ arguments: [String], environment: [String: String] = [:]
    ) throws -> ProcessSettings {
        let flags = try ServeCommand<Server>.parse(arguments).flags
        return try ServePlan(.server, SettingValues(flags: flags) { environment[$0] }).process
    }

    private func failure(_ arguments: [String], environment: [String: String] = [:]) -> Failure? {
        #expect(throws: Failure.self) { try configuration(arguments, environment: environment) }
    }

    @Test("Flags set the configuration")
    func flags() throws {
        let configuration = try configuration(
            Self.complete + Self.members + [
                "--bootstrap", "--election-timeout", "300ms", "--heartbeat", "50ms", "--max-value-bytes", "1000",
                "--promote-learners", "--steady-after", "3s", "--preference-interval", "2m",
                "--clock-drift", "200", "--scrub-interval", "4s",
            ])
        #expect(configuration.node.maximumClockDrift == 200)
        #expect(configuration.node.promotesLearners)
        #expect(configuration.node.scrubInterval == .seconds(4))
        #expect(
            configuration.node.steadyInterval == .seconds(3) && configuration.node.preferenceInterval == .seconds(120))
        #expect(configuration.node.id == 2)
        #expect(configuration.node.cluster == "prod")
        #expect(configuration.origin == .bootstrap)
        #expect(configuration.members?.voters == [1, 2])
        #expect(configuration.node.electionTimeout == .milliseconds(300)...(.milliseconds(600)))
        #expect(configuration.node.heartbeatInterval == .milliseconds(50))
        #expect(configuration.keyValue.maximumValueBytes == 1000)
    }

    @Test("Without timers of its own the node takes part in those that the leader derives from the round trips")
    func timers() throws {
        let usual = try configuration(Self.complete)
        #expect(!usual.node.environment.hasOwnTiming && usual.node.timingBounds == .milliseconds(400)...(.seconds(10)))
        #expect(try configuration(Self.complete + ["--election-timeout", "2s"]).node.environment.hasOwnTiming)
        #expect(try configuration(Self.complete + ["--heartbeat", "50ms"]).node.environment.hasOwnTiming)
        let longer = try configuration(Self.complete, environment: ["RAFT_MIN_ELECTION_TIMEOUT": "20s"])
        #expect(!longer.node.environment.hasOwnTiming && longer.node.timingBounds == .seconds(20)...(.seconds(20)))
    }

    @Test("A node can name its zone, be a witness, and send everything as it is")
    func places() throws {
        let usual = try configuration(Self.complete)
        #expect(usual.node.zone == nil && !usual.node.environment.isWitness && usual.node.compressesForDistantMembers)
        let other = try configuration(
            Self.complete + ["--zone", "paris", "--witness"], environment: ["RAFT_NO_COMPRESSION": "1"])
        #expect(
            other.node.zone == "paris" && other.node.environment.isWitness && !other.node.compressesForDistantMembers)
    }

    @Test("Leadership follows the writes only on request, and not within seconds")
    func followWrites() throws {
        #expect(try configuration(Self.complete).node.followsWritesAfter == nil)
        let following = try configuration(Self.complete, environment: ["RAFT_FOLLOW_WRITES": "2m"])
        #expect(following.node.followsWritesAfter == .seconds(120))
        let error = #expect(throws: Failure.self) { try configuration(Self.complete + ["--follow-writes", "9s"]) }
        #expect(error?.message.contains("must be 10s to 1d") == true)
    }

    @Test("If revocation is checked, a missing list means refusal unless configured otherwise")
    func lists() throws {
        #expect(try configuration(Self.complete).tls.crl == nil)
        let closed = try configuration(Self.complete + ["--crl", "l.pem"])
        #expect(closed.tls.crl == "l.pem" && closed.tls.revocation == .failClosed)
        let open = try configuration(
            Self.complete, environment: ["RAFT_CRL": "l.pem", "RAFT_CRL_POLICY": "fail-open"])
        #expect(open.tls.crl == "l.pem" && open.tls.revocation == .failOpen)
    }

    @Test("With fewer connections some are still reserved for members")
    func connections() throws {
        let few = try configuration(
            Self.complete + ["--max-connections", "16"], environment: ["RAFT_MAX_CONNECTIONS_PER_ADDRESS": "5"])
        #expect(few.limits.maximumConnections == 16 && few.limits.reservedPeerConnections == 4)
        #expect(few.limits.maximumConnectionsPerAddress == 5 && few.limits.maximumHandshakes == 8)
        try few.limits.validate()
    }

    @Test("The address of a load balancer can be allowed more failed handshakes")
    func failedHandshakes() throws {
        let balanced = try configuration(Self.complete + ["--max-failed-handshakes", "65536"])
        #expect(balanced.limits.maximumFailedHandshakesPerAddress == 65_536)
        try balanced.limits.validate()
    }

    @Test("Memory is given in bytes or with a unit, and clients' other limits have flags")
    func clientLimits() throws {
        for (text, bytes) in ["16777216": 16 << 20, "64MiB": 64 << 20, "2Gi": 2 << 30] {
            #expect(try configuration(Self.complete + ["--max-memory", text]).limits.maximumMemoryBytes == bytes)
        }
        for text in ["1000", "15MiB", "1GB", "GiB", "99999999999999GiB"] {
            #expect(failure(Self.complete + ["--max-memory", text]) != nil)
        }
        let limits = try configuration(
            Self.complete + ["--max-calls-per-connection", "200", "--stall-timeout", "1m", "--pause-timeout", "5m"],
            environment: ["RAFT_MAX_CALLS_PER_IDENTITY": "7"]
        ).limits
        #expect(limits.maximumCallsInFlight == 200 && limits.maximumCallsInFlightPerCaller == 7)
        #expect(limits.stallTimeout == .seconds(60) && limits.pauseTimeout == .seconds(300))
        #expect(failure(Self.complete + ["--pause-timeout", "1s"]) != nil)
    }

    @Test("TLS 1.2 is accepted only if configured")
    func oldTLS() throws {
        #expect(try !configuration(Self.complete).tls.acceptsTLS12)
        #expect(try !configuration(Self.complete + ["--tls-min", "1.3"]).tls.acceptsTLS12)
        #expect(try configuration(Self.complete + ["--tls-min", "1.2"]).tls.acceptsTLS12)
        #expect(try configuration(Self.complete, environment: ["RAFT_TLS_MIN": "1.2"]).tls.acceptsTLS12)
    }

    @Test("Metrics are served only if configured")
    func metrics() throws {
        #expect(try configuration(Self.complete).metrics == nil)
        #expect(try configuration(Self.complete + ["--metrics", "127.0.0.1:0"]).metrics == "127.0.0.1:0")
        #expect(try configuration(Self.complete, environment: ["RAFT_METRICS": "a:7101"]).metrics == "a:7101")
    }

    @Test("Traces are written to a file only if configured")
    func traces() throws {
        #expect(try configuration(Self.complete).keyValue.traces == nil)
        #expect(try configuration(Self.complete + ["--trace", "traces.jsonl"]).keyValue.traces == "traces.jsonl")
        #expect(try configuration(Self.complete, environment: ["RAFT_TRACE": "/a/b"]).keyValue.traces == "/a/b")
    }

    @Test("Regular backups need only a folder, and health checks a socket")
    func backups() throws {
        let usual = try configuration(Self.complete)
        #expect(usual.backup == nil && usual.health == nil)
        let simple = try configuration(Self.complete + ["--backup", "b"], environment: ["RAFT_HEALTH": "/run/h"])
        #expect(simple.backup == BackupSettings(directory: "b", interval: .seconds(6 * 3600), maximumCount: 14))
        #expect(simple.health == "/run/h")
        let own = try configuration(
            Self.complete + ["--backup", "b", "--every", "30m"], environment: ["RAFT_KEEP": "3"])
        #expect(own.backup == BackupSettings(directory: "b", interval: .seconds(1800), maximumCount: 3))
    }

    @Test("The commands for backups are split into words, and none is ever ignored")
    func backupCommands() throws {
        let (folder, encrypt) = (["--backup", "b"], ["--backup-encrypt", #" age  -R 'my key;1' a"b c" ''"#])
        let (upload, fetch) = (["--backup-upload", "cp {file} far/{name}"], ["--backup-fetch", "cat far/{name}"])
        let all = [Self.complete, folder, encrypt, upload].flatMap { $0 }
        let backup = try configuration(all, environment: ["RAFT_BACKUP_FETCH": fetch[1]]).backup
        #expect(backup?.encrypt == ["age", "-R", "my key;1", "ab c", ""])
        #expect(backup?.upload == ["cp", "{file}", "far/{name}"] && backup?.fetch == ["cat", "far/{name}"])
        let mistakes: [([[String]], String)] = [
            ([encrypt], "no effect without --backup"),
            ([folder, upload, fetch], "plaintext is never uploaded"),
            ([folder, encrypt, upload], "need each other"),
            ([folder, encrypt, upload, ["--backup-fetch", "cat {file}"]], "no {file}"),
            ([folder, encrypt, fetch, ["--backup-upload", "cp {file} far"]], "needs {file} and {name}"),
            ([folder, ["--backup-encrypt", "gzip | age"]], "without a shell"),
            ([folder, ["--backup-encrypt", "age 'key"]], "closing ' is missing"),
            ([folder, ["--backup-encrypt", "age {file}"]], "gets no file"),
        ]
        for (arguments, part) in mistakes {
            #expect(failure(Self.complete + arguments.joined())?.message.contains(part) == true, "\(part)")
        }
        #expect(throws: Failure(.usage, "--backup-encrypt is empty; name a program")) {
            try configuration(Self.complete + folder, environment: ["RAFT_BACKUP_ENCRYPT": ""])
        }
    }

    @Test(
        "A variable loses only the quotes around its whole value",
        arguments: [
            #""/bin/cp" {file} "off site/{name}""#, #"'/bin/cp' {file} 'off site/{name}'"#,
            #""/bin/cp {file} 'off site/{name}'""#,
        ])
    func quotedCommand(upload: String) throws {
        let flags = ["--backup", "b", "--backup-encrypt", "age", "--backup-fetch", "cat {name}"]
        let backup = try configuration(Self.complete + flags, environment: ["RAFT_BACKUP_UPLOAD": upload]).backup
        #expect(backup?.upload == ["/bin/cp", "{file}", "off site/{name}"])
    }

    @Test("Under the unit, a data directory that the next stop would delete is refused")
    func temporaryData() throws {
        let flags = Self.complete.map { $0 == "d" ? "/var/tmp/raft" : $0 }
        #expect(try configuration(flags).directory == "/var/tmp/raft")
        let refusal = failure(flags, environment: ["RUNTIME_DIRECTORY": "/run/raft"])
        #expect(refusal?.code == .usage && refusal?.message.contains("systemd deletes") == true)
    }

    @Test(
        "Under the unit, backups and audit records are not kept where a stop deletes them",
        arguments: ["BACKUP", "AUDIT"])
    func temporaryFiles(setting: String) {
        let environment = ["RUNTIME_DIRECTORY": "/run/raft", "RAFT_" + setting: "/var/tmp/raft"]
        #expect(failure(Self.complete, environment: environment)?.message.contains("set RAFT_" + setting) == true)
    }

    @Test("A host that is told to be a witness does not start")
    func witnessHost() {
        let refusal = #expect(throws: Failure.self) {
            try ServePlan(.host, SettingValues { $0 == "RAFT_WITNESS" ? "1" : nil })
        }
        #expect(refusal?.message.contains("cannot be a witness") == true)
    }

    @Test("The largest accepted snapshot has 1 TiB unless configured otherwise")
    func snapshots() throws {
        #expect(try configuration(Self.complete).node.maximumSnapshotBytes == 1 << 40)
        let told = try configuration(Self.complete, environment: ["RAFT_MAX_SNAPSHOT_BYTES": "1000000"])
        #expect(told.node.maximumSnapshotBytes == 1_000_000)
    }

    @Test("The defaults match the manual, and an empty data directory is refused")
    func defaults() throws {
        let configuration = try configuration(Self.complete)
        #expect(configuration.node.electionTimeout == .seconds(1)...(.seconds(2)))
        #expect(configuration.node.heartbeatInterval == .milliseconds(100))
        #expect(configuration.keyValue.maximumValueBytes == 1_572_864)
        #expect(configuration.node.maximumClockDrift == 1000)
        #expect(configuration.origin == .refuse)
        #expect(configuration.members == nil)
    }

    @Test("Every option can be set by an environment variable, and a flag overrides it")
    func environment() throws {
        let environment = [
            "RAFT_ID": "2", "RAFT_LISTEN": "0.0.0.0:7002", "RAFT_ADVERTISE": "b.example:7002", "RAFT_DATA": "d",
            "RAFT_CERT": "c", "RAFT_KEY": "k", "RAFT_CA": "a", "RAFT_CLUSTER": "prod", "RAFT_JOIN": "true",
            "RAFT_ELECTION_TIMEOUT": "2s", "RAFT_HEARTBEAT": "200ms", "RAFT_MAX_VALUE_BYTES": "5",
            "RAFT_SNAPSHOT_RATE": "1000000",
            "RAFT_MEMBERS": "2=b.example:7002",
        ]
        let fromEnvironment = try configuration([], environment: environment)
        #expect(fromEnvironment.listen == "0.0.0.0:7002")
        #expect(fromEnvironment.origin == .join)
        #expect(fromEnvironment.node.electionTimeout == .seconds(2)...(.seconds(4)))
        #expect(fromEnvironment.keyValue.maximumValueBytes == 5)
        #expect(fromEnvironment.node.maximumSnapshotBytesPerSecond == 1_000_000)
        #expect(fromEnvironment.members?.voters == [2])
        let both = try configuration(["--listen", "127.0.0.1:0", "--data", "other"], environment: environment)
        #expect(both.listen == "127.0.0.1:0")
        #expect(both.directory == "other")
        var bootstrap = environment
        bootstrap["RAFT_JOIN"] = "0"
        bootstrap["RAFT_BOOTSTRAP"] = "1"
        #expect(try configuration([], environment: bootstrap).origin == .bootstrap)
    }

    @Test("A misspelled variable is named with the setting that was meant, and the variables of others are ignored")
    func misspelled() {
        let variables = [
            "RAFT_ELECTON_TIMEOUT", "RAFT_ELECTION_TIMEOUT", "RAFT_MEMBER", "RAFT_CONTEXT", "RAFT_PORT",
            "RAFT_SERVICE_HOST", "RAFT_PORT_7001_TCP_ADDR", "RAFT_BOOTSTRAP", "RAFT_TLS_MIN", "PATH",
        ]
        #expect(
            SettingValues.misspelled(variables, for: .server) == [
                "RAFT_ELECTON_TIMEOUT is not a setting and has no effect; did you mean RAFT_ELECTION_TIMEOUT?",
                "RAFT_MEMBER is not a setting and has no effect; did you mean RAFT_MEMBERS?",
            ])
        #expect(
            SettingValues.misspelled(["RAFT_SOMETHING_ELSE"], for: .server) == [
                "RAFT_SOMETHING_ELSE is not a setting and has no effect; `raft serve --help` lists them"
            ])
    }

    @Test(
        "A missing option is reported with its flag and its variable",
        arguments: ["id", "listen", "data", "cert", "key", "ca", "cluster"])
    func missing(_ name: String) throws {
        let position = try #require(Self.complete.firstIndex(of: "--\(name)"))
        var arguments = Self.complete
        arguments.removeSubrange(position...(position + 1))
        let failure = failure(arguments)
        #expect(failure == Failure(.usage, "--\(name) is missing; add it, or set RAFT_\(name.uppercased())"))
    }

    @Test(
        "Invalid options are refused with the value and a remedy",
        arguments: [
            (["--id", "0"], "--id \"0\""), (["--id", "x"], "--id \"x\""), (["--listen", "here"], "--listen: \"here\""),
            (["--advertise", "b:0"], "--advertise: \"b:0\""), (["--heartbeat", "often"], "--heartbeat: \"often\""),
            (["--election-timeout", "0"], "--election-timeout: \"0\""),
            (["--election-timeout", "1500"], "--election-timeout: \"1500\" has no unit; write 1500ms or 1500s"),
            (
                ["--election-timeout", "150ms"],
                "--election-timeout 150 ms is not above twice --heartbeat 100 ms; raise --election-timeout or lower --heartbeat"
            ),
            (["--election-timeout", "2d"], "--election-timeout 2d: must be 1ms to 1d"),
            (["--listen", ":7001"], "write 0.0.0.0:7001 for all addresses"),
            (["--history-bytes", "64MB"], "write a number without a unit"),
            (["--heartbeat", "500ms"], "--election-timeout 1 s is not above twice --heartbeat 500 ms"),
            (["--zone", String(repeating: "x", count: 65)], "--zone: a zone has a name of 1 to 64 bytes"),
            (["--zone", "east "], "--zone: the name of a zone cannot begin or end with a space"),
            (["--zone", "rome  # site 3"], "contains a comment"),
            (["--zone", "east\u{200B}"], #"--zone: the name of the zone contains the invisible character \u{200B}"#),
            (["--min-election-timeout", "10ms"], "--min-election-timeout 10ms: must be 20ms to 10m"),
            (
                ["--min-election-timeout", "1s", "--election-timeout", "2s"],
                "--min-election-timeout has no effect with --election-timeout"
            ),
            (["--clock-drift", "500001"], "--clock-drift \"500001\": must be 0 to 500000 millionths"),
            (["--max-value-bytes", "4000000"], "--max-value-bytes \"4000000\": must be 1 to 3145728"),
            (
                ["--snapshot-rate", "64MiB"],
                "--snapshot-rate \"64MiB\": must be 65536 to 1099511627776 bytes a second"
            ),
            (["--snapshot-rate", "65535"], "--snapshot-rate \"65535\""),
            (["--metrics", "nowhere"], "--metrics"),
            (["--every", "1h"], "--every has no effect without --backup"),
            (["--backup", "b", "--keep", "0"], "--keep \"0\": must be 1 to 100000"),
            (["--backup", "b", "--every", "100ms"], "--every 100ms: must be 1s to 366d"),
            (["--backup", "b", "--witness"], "a witness has no data"),
            (["--tls-min", "1.1"], "--tls-min \"1.1\": write 1.3 or 1.2"),
            (["--tls-min", "1.2", "--tls-min", "3"], "--tls-min \"3\""),
            (["--max-snapshot-bytes", "0"], "--max-snapshot-bytes \"0\": must be 1 to 9223372036854775807 bytes"),
            (["--crl-policy", "fail-open"], "--crl-policy has no effect without --crl"),
            (["--crl", "l.pem", "--crl-policy", "open"], "--crl-policy \"open\": write fail-closed or fail-open"),
            (["--max-connections", "15"], "--max-connections \"15\": must be 16 to 65536"),
            (["--max-connections-per-address", "0"], "--max-connections-per-address \"0\": must be 1 to 65536"),
            (["--bootstrap"], "--bootstrap needs --members"),
            (["--bootstrap", "--join"] + members, "exclude each other"),
            (["--members", "1=a:1"], "does not name node 2, which is this node; it names 1=a:1"),
            (["--advertise", "b:1"] + members, "--advertise b:1, but --members says that node 2 is at 127.0.0.1:7002"),
        ])
    func refused(_ arguments: [String], _ part: String) {
        let failure = failure(Self.complete + arguments)
        #expect(failure?.code == .usage)
        #expect(failure?.message.contains(part) == true, "\(failure?.message ?? "")")
    }

    @Test(
        "Spaces, quotes and line ends around a variable's value are ignored",
        arguments: ["127.0.0.1:7002\r", " 127.0.0.1:7002 ", "\"127.0.0.1:7002\"", "'127.0.0.1:7002'\r\n"])
    func variables(_ text: String) throws {
        let others = ["RAFT_HISTORY_AGE": "7d\r", "RAFT_JOIN": "1\r", "RAFT_CRL": "\r", "RAFT_METRICS": "\"\""]
        var arguments = Self.complete
        arguments.removeSubrange(2...3)
        let configuration = try configuration(arguments, environment: others.merging(["RAFT_LISTEN": text]) { $1 })
        #expect(configuration.listen == "127.0.0.1:7002" && configuration.origin == .join)
        #expect(configuration.keyValue.history.maximumAge == .seconds(7 * 86_400))
        #expect(configuration.tls.crl == nil && configuration.metrics == nil)
    }

    @Test("A duration without a unit in a variable is refused under the variable's name")
    func badTimeVariable() {
        let failure = failure(Self.complete, environment: ["RAFT_ELECTION_TIMEOUT": "1500"])
        #expect(failure == Failure(.usage, "RAFT_ELECTION_TIMEOUT: \"1500\" has no unit; write 1500ms or 1500s"))
    }

    @Test("A variable that is neither true nor false is refused")
    func badFlagVariable() {
        let failure = failure(Self.complete, environment: ["RAFT_JOIN": "maybe"])
        #expect(failure == Failure(.usage, "RAFT_JOIN=maybe: write 1 or 0"))
    }

    @Test("No flag has two meanings for one kind of process", arguments: [NodeStart.Starter.server, .program, .host])
    func unique(kind: NodeStart.Starter) {
        let settings = SettingTable.settings(of: kind)
        #expect(Set(settings.map(\.flag)).count == settings.count)
        #expect(Set(settings.flatMap(\.needs)).subtracting(settings.map(\.flag)) == [])
    }

    /// `.ci/checks/commands --write` sets the variable.
    @Test("The reference lists the table")
    func reference() throws {
        let page = Repository.file("docs/reference/settings.md")
        let old = try String(contentsOf: page, encoding: .utf8)
        var text = String(old.prefix(upTo: try #require(old.firstRange(of: "\n## ")).lowerBound))
        for section in SettingTable.sections {
            text +=
                "\n## \(section.title)\n\n| flag and variable | for | range | default | meaning |\n|---|---|---|---|---|\n"
            for setting in section.settings {
                let kind: NodeStart.Starter = setting.scope == .host ? .host : .server
                if setting.scope == .all {
                    #expect(setting.shownDefault(for: .host) == setting.shownDefault(for: .server))
                }
                let cells = [
                    "`\(setting.flag)\(setting.value.name.map { " <\($0)>" } ?? "")` `\(setting.variable)`",
                    "\(setting.scope)",
                    setting.value.range ?? "", setting.isRequired ? "required" : setting.shownDefault(for: kind) ?? "",
                    setting.help(for: kind),
                ]
                text += "| \(cells.joined(separator: " | ")) |\n"
            }
        }
        guard ProcessInfo.processInfo.environment["RAFT_WRITES_REFERENCE"] == nil else {
            return try text.write(to: page, atomically: true, encoding: .utf8)
        }
        let isCurrent = text == old
        #expect(isCurrent, "run .ci/checks/commands --write")
    }
}
