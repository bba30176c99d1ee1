import Foundation
import Testing

@testable import Benchmarking

@Suite("Programs that measure other libraries")
struct PeerTests {
    private let load = Peer.Load(clients: 64, commands: 1000, seconds: 2, valueSize: 16)

    @Test("The rate is read from a line of JSON")
    func line() {
        #expect(Peer.rate(in: #"{"commandsPerSecond":1234.5}"# + "\n") == 1234.5)
        #expect(Peer.rate(in: "measuring\n" + #"{"commandsPerSecond":2,"count":6}"# + "\n") == 2)
        #expect(Peer.rate(in: #"{"commandsPerSecond":0}"#) == nil)
        #expect(Peer.rate(in: "1234.5") == nil)
    }

    @Test("The rate is read from the output of openraft's benchmark")
    func openraft() {
        let text = """
            client_workers: 1, server_workers: 16, clients: 64, n: 1m (1_000_000), batch: 1, \
            raft_members: {0, 1, 2}: time: 625.1ms, ns/op: 625, op/ms: 1600

            """
        #expect(Peer.openraftRate(in: text) == 1_600_000)
        #expect(Peer.openraftRate(in: "Benchmark config: clients: 64") == nil)
        #expect(Peer.openraftRate(in: "ns/op: 0") == nil)
    }

    @Test("A program gets the load as options")
    func options() throws {
        var load = load
        let peer = try Peer("echo=/bin/echo")
        #expect(peer.name == "echo")
        #expect(peer.arguments(load) == ["--clients", "64", "--seconds", "2.0", "--value-size", "16"])
        load.directory = "/data"
        #expect(peer.arguments(load).suffix(2) == ["--data", "/data"])
        #expect(try Peer.openraft("/bin/echo").arguments(load) == ["-c", "64", "-n", "1000", "-b", "1"])
    }

    @Test(
        "A program that is missing is refused",
        arguments: [
            ("other", "is not NAME=PATH"), ("=/bin/sh", "is not NAME=PATH"), ("other=", "is not NAME=PATH"),
            ("other=/no/such", "no program at /no/such"), ("other=/tmp", "no program at /tmp"),
        ])
    func missing(_ argument: String, _ reason: String) {
        let error = #expect(throws: BenchmarkError.self) { try Peer(argument) }
        #expect(error?.description.contains(reason) == true)
    }

    @Test("A program that fails, or that prints something else, is an error with its output")
    func failure() throws {
        func error(of script: String) throws -> String? {
            let path = FileManager.default.temporaryDirectory.path + "/peer-\(UUID().uuidString)"
            defer { try? FileManager.default.removeItem(atPath: path) }
            try "#!/bin/sh\n\(script)\n".write(toFile: path, atomically: true, encoding: .utf8)
            try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: path)
            let peer = try Peer("other=\(path)")
            return #expect(throws: BenchmarkError.self) { try peer.commandsPerSecond(load) }?.description
        }
        #expect(try error(of: "echo no leader >&2; exit 1")?.contains("exited with code 1: no leader") == true)
        #expect(
            try error(of: "echo hello")?.contains("no result that is understood; the end of its output: \"hello")
                == true)
    }
}
