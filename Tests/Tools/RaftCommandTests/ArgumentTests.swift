import ArgumentParser
import Raft
import RaftClient
import RaftTransport
import Testing

@testable import RaftAdminTool
@testable import RaftCommand

@Suite("Command-line arguments")
struct ArgumentTests {
    @Test(
        "A duration is a number with a unit",
        arguments: [
            ("5s", 5000), ("500ms", 500), ("2m", 120_000), ("0.5s", 500), ("86400s", 86_400_000),
            ("1440m", 86_400_000), ("12h", 43_200_000), ("7d", 604_800_000), ("1h30m", 5_400_000),
            ("1d2h3m4s5ms", 93_784_005), ("36500d", 3_153_600_000_000),
        ])
    func times(_ text: String, _ milliseconds: Int) throws {
        #expect(try TimeArgument(parsing: text).duration == .milliseconds(milliseconds))
    }

    @Test(
        "An invalid duration, or one out of range, is refused with the range and the units",
        arguments: [
            "", "s", "-1s", "0", "0s", "x", "1w", "nan", "nans", "1e99s", "36501d", "5 s", "h", "1h30", "1h-5m", "30m1",
            "1m2m", "5s1h",
        ])
    func badTimes(_ text: String) {
        let problem = #expect(throws: ArgumentProblem.self) { try TimeArgument(parsing: text) }
        #expect(
            problem?.description.contains("is no time from 1ms to 36500d; write a number and ms, s, m, h or d") == true)
    }

    @Test("A number without a unit is refused as ambiguous", arguments: ["600", "1.5", "-1", "1e3"])
    func timesWithoutUnit(_ text: String) throws {
        let problem = ArgumentProblem("\"\(text)\" has no unit; write \(text)ms or \(text)s")
        #expect(throws: problem) { try TimeArgument(parsing: text) }
        let error = #expect(throws: (any Error).self) {
            try RaftCommand.parseAsRoot(["get", "k", "--timeout=\(text)"])
        }
        #expect(error.map { RaftCommand.message(for: $0).contains(problem.description) } == true)
    }

    @Test("The id of a lease is decimal, or hexadecimal after 0x")
    func leases() throws {
        let show = try RaftCommand.parseAsRoot(["lease", "show", "0x00000000000023b0"]) as? LeaseShow
        #expect(show?.lease == 9136)
        #expect((try RaftCommand.parseAsRoot(["put", "k", "v", "--lease", "9136"]) as? Put)?.lease == 9136)
        #expect(try LeaseIDArgument.id("18446744073709551615") == .max)
    }

    @Test(
        "An id copied from etcdctl is refused instead of naming another lease",
        arguments: [["lease", "revoke"], ["lease", "show"], ["lease", "keep-alive"], ["put", "k", "v", "--lease"]])
    func leasesOfEtcdctl(_ command: [String]) {
        for id in ["0000000000004242", "694d77aa9e38260f"] {
            let error = #expect(throws: (any Error).self) { try RaftCommand.parseAsRoot(command + [id]) }
            #expect(error.map { RaftCommand.message(for: $0).contains("write 0x\(id) if etcdctl printed it") } == true)
        }
    }

    @Test("A member list consists of ids with addresses")
    func members() throws {
        let members = try MembersArgument.parse("2=b.example:7001,1=127.0.0.1:80,3=[::1]:9")
        #expect(members.members.map(\.address) == ["127.0.0.1:80", "b.example:7001", "[::1]:9"])
        #expect(members.voters == [1, 2, 3])
    }

    @Test("Spaces around the parts of a list are ignored")
    func blanks() throws {
        let members = try MembersArgument.parse("1=a.example:7001, 2=b.example:7001 ,3=c.example:7001\r\n")
        #expect(members.members.map(\.address) == ["a.example:7001", "b.example:7001", "c.example:7001"])
        #expect(try MembersArgument.ids("4, 5") == [4, 5])
    }

    @Test("An address that is a URL or contains a line end is refused with the reason")
    func addresses() {
        func problem(_ address: String) -> String? {
            #expect(throws: Failure.self) { try MembersArgument.checkAddress(address, "address") }?.message
        }
        #expect(problem("https://a.example:7001")?.contains("is a URL; write HOST:PORT without https://") == true)
        #expect(problem("http://a.example")?.contains("without http://") == true)
        #expect(problem("a.example:7001\r")?.contains("a line end in it") == true)
    }

    @Test(
        "An invalid member list is refused with its invalid part",
        arguments: [
            ("", "\"\" is not ID=HOST:PORT"), ("1", "\"1\" is not"), ("a=b:1", "\"a=b:1\" is not"),
            ("1=a:1,", "\"\" is not"), ("1=a", "\"a\" is not HOST:PORT"), ("1=a:0", "not HOST:PORT"),
            ("1=a:65536", "not HOST:PORT"), ("1=:5", "not HOST:PORT"), ("1=::1:5", "more than one colon"),
            ("1=https://a:1", "without https://"), ("1=a:1,1=b:1", "node 1 is named twice"),
            ("1=a:1,2=b:1,3=a:1", "nodes 1 and 3 have the same address, a:1"), ("0=a:1", "node id 0"),
        ])
    func badMembers(_ text: String, _ part: String) {
        let failure = #expect(throws: Failure.self) { try MembersArgument.parse(text) }
        #expect(failure?.code == .usage)
        #expect(failure?.message.contains(part) == true, "\(failure?.message ?? "")")
    }

    @Test("A recovery that is to be compared with its own directory is refused before that is opened")
    func comparedWithItself() throws {
        let options = try RecoverOptions.parse(["--data", "raft/data", "--compare", "./raft/data/"])
        let failure = #expect(throws: Failure.self) { try options.load(isKeyValue: true) }
        #expect(failure?.code == .usage)
        #expect(failure?.message.hasPrefix("--compare names the same directory as --data") == true)
    }

    @Test("Every command in the manual can be parsed")
    func commands() throws {
        let put = try #require(try RaftCommand.parseAsRoot(["put", "k", "-", "-o", "json", "--timeout", "2s"]) as? Put)
        #expect(put.value == "-")
        #expect(put.options.output == .json)
        #expect(put.options.timeout.duration == .seconds(2))
        let get = try #require(try RaftCommand.parseAsRoot(["get", "k", "--local"]) as? Get)
        #expect(get.read.local)
        #expect(get.options.timeout.duration == .seconds(5))
        #expect(try RaftCommand.parseAsRoot(["delete", "k", "--context", "x"]) is Delete)
        #expect(try RaftCommand.parseAsRoot(["status", "-o", "table"]) is Status)
        #expect(try RaftCommand.parseAsRoot(["member", "zone", "2", "paris"]) is MemberZone)
        #expect(try RaftCommand.parseAsRoot(["member", "zone", "2"]) is MemberZone)
        #expect(try RaftCommand.parseAsRoot(["member", "copies", "2"]) is MemberCopies)
        #expect(try RaftCommand.parseAsRoot(["leader", "zone"]) is LeaderZone)
        #expect(throws: (any Error).self) { try RaftCommand.parseAsRoot(["leader", "zone", ""]) }
        for wrong in [["zone", "0", "a"], ["zone", "2", ""], ["copies", "0"], ["copies", "256"], ["copies"]] {
            #expect(throws: (any Error).self) { try RaftCommand.parseAsRoot(["member"] + wrong) }
        }
        #expect(
            try RaftCommand.parseAsRoot(["dev", "--nodes", "5", "--base-port", "0", "--no-restart"])
                is DevCommand<DevNodes>)
        #expect(try RaftCommand.parseAsRoot(["health", "--live"]) is Health)
        #expect(try RaftCommand.parseAsRoot(["top", "--once", "-o", "json", "--sort", "lag"]) is Top)
        #expect(throws: (any Error).self, "a live view is no JSON") {
            try RaftCommand.parseAsRoot(["top", "-o", "json"])
        }
        #expect(try RaftCommand.parseAsRoot(["snapshot", "inspect", "x"]) is SnapshotInspect<KeyValueData>)
        #expect(
            try RaftCommand.parseAsRoot(["snapshot", "inspect", "--data", "d", "--verify"])
                is SnapshotInspect<KeyValueData>)
        for wrong in [[], ["x", "--data", "d"]] {
            #expect(throws: (any Error).self) { try RaftCommand.parseAsRoot(["snapshot", "inspect"] + wrong) }
        }
        #expect(try RaftCommand.parseAsRoot(["cert", "ca"]) is CertCA)
        #expect(try RaftCommand.parseAsRoot(["cert", "inspect", "x.pem"]) is CertInspect)
        #expect(try RaftCommand.parseAsRoot(["cert", "revoke"]) is CertRevoke)
        #expect(try RaftCommand.parseAsRoot(["cert", "revoke", "x.pem", "y.pem", "--days", "3"]) is CertRevoke)
        #expect(try RaftCommand.parseAsRoot(["cert", "rotate", "--cert", "x.pem", "--key", "k.pem"]) is CertRotate)
        #expect(
            try RaftCommand.parseAsRoot(["cert", "verify", "x.pem", "--cluster", "c", "--node", "2"]) is CertVerify)
        #expect(try RaftCommand.parseAsRoot(["cert", "reload"]) is CertReload)
        let issue = try #require(
            try RaftCommand.parseAsRoot(["cert", "issue", "--cluster", "c", "--role", "admin", "--name", "ops"])
                as? CertIssue)
        #expect(issue.role.role == .admin)
    }

    @Test("A compare-and-swap needs exactly one expectation, before or after the new value")
    func expectations() throws {
        func parse(_ arguments: String...) throws -> CompareAndSwap? {
            try RaftCommand.parseAsRoot(["cas"] + arguments) as? CompareAndSwap
        }
        #expect(try parse("k", "--expect", "old", "new")?.expectation == .value(Array("old".utf8)))
        #expect(try parse("k", "new", "--expect", "")?.expectation == .value([]))
        #expect(try parse("k", "--expect-revision", "7", "new")?.expectation == .revision(7))
        #expect(try parse("k", "--expect-absent", "new")?.value == "new")
        #expect(try parse("k", "--expect-absent", "new")?.expectation == .absent)
        #expect(throws: (any Error).self) { try parse("k", "new") }
        #expect(throws: (any Error).self) { try parse("k", "new", "--expect", "a", "--expect-absent") }
        #expect(throws: (any Error).self) { try parse("k", "new", "--expect-revision", "-1") }
    }

    @Test("A range covers everything, a prefix or an interval")
    func ranges() throws {
        func bounds(_ arguments: String...) throws -> (from: [UInt8], upTo: [UInt8]?)? {
            (try RaftCommand.parseAsRoot(["range"] + arguments) as? RangeCommand)?.bounds
        }
        #expect(try bounds()! == ([], nil))
        #expect(try bounds("ab")! == ([97, 98], [97, 99]))
        #expect(try bounds("--from", "a", "--to", "b")! == ([97], [98]))
        #expect(throws: (any Error).self) { try bounds("a", "--from", "b") }
        #expect(throws: (any Error).self) { try bounds("--limit", "0") }
    }

    @Test(
        "Wrong usage exits with code 2",
        arguments: [
            ["bogus"], ["put", "k"], ["put"], ["get", "k", "--nope"], ["status", "-o", "xml"], ["dev", "--nodes", "0"],
            ["dev", "--nodes", "10"], ["dev", "--base-port", "65536"], ["put", "k", "v", "--timeout", "soon"],
            ["cert", "issue", "--cluster", "c", "--role", "king", "--name", "x"], ["cert", "ca", "--days", "0"],
        ])
    func wrongUsage(_ arguments: [String]) {
        let error = #expect(throws: (any Error).self) { try RaftCommand.parseAsRoot(arguments) }
        #expect(error.map { RaftCommand.exitCode(for: $0) } == .validationFailure)
    }

    @Test("The help lists all exit codes, also for each client command")
    func help() {
        for code in Failure.Code.allCases { #expect(RaftCommand.helpMessage().contains("\(code.rawValue) ")) }
        for command in ["put", "get", "delete", "range", "cas", "status", "bench"] {
            let type = RaftCommand.configuration.subcommands.first { $0._commandName == command }
            #expect(type.map { RaftCommand.helpMessage(for: $0).contains("5 the outcome is unknown") } == true)
        }
    }

    @Test(
        "A command that can fail after it has changed some nodes does not promise that nothing changed",
        arguments: ["revoke", "reload"])
    func partialChanges(name: String) throws {
        let cert = RaftCommand.configuration.subcommands.first { $0._commandName == "cert" }
        let command = try #require(cert?.configuration.subcommands.first { $0._commandName == name })
        let help = RaftCommand.helpMessage(for: command, columns: 200)
        #expect(help.contains(/\n  4 .*did not answer/) && !help.contains("nothing changed"))
    }
}

@Suite("Exit codes")
struct FailureTests {
    @Test("Each kind of failure has its own exit code")
    func codes() {
        #expect(Failure(RaftClientError(.refused, "x")) == Failure(.refused, "x"))
        #expect(Failure(RaftClientError(.unavailable, "x")).code.rawValue == 4)
        #expect(Failure(RaftClientError(.cancelled, "x")).code.rawValue == 4)
        #expect(Failure(RaftClientError(.outcomeUnknown, "x")).code.rawValue == 5)
        #expect(Failure(RaftClientError(.notAuthorized, "x")).code.rawValue == 6)
        #expect(Failure(RaftError(.wrongDirectory, "x")).code.rawValue == 1)
    }
}
