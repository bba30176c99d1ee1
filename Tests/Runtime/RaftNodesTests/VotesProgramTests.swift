import Foundation
import RaftCommandLine
import RaftPlatform
import TestSupport
import Testing

/// Runs the program of the tutorial as real processes.
@Suite("The program of a state machine", .processes, .serialized, .timeLimit(.minutes(20)))
struct VotesProgramTests {
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private func start(_ arguments: [String], _ variables: [String: String] = [:]) throws -> RunningProgram {
        try RaftProgram.start(arguments, program: "DurableExample", environment: variables, in: directory.path)
    }

    private func makeLayout() throws -> DevLayout {
        try DevLayout.make(directory.file("cluster"), addresses: Ports.free(3).map { "127.0.0.1:\($0)" })
    }

    private func serve(_ id: Int, of layout: DevLayout, _ flags: [String] = []) throws -> RunningProgram {
        let members = zip(1..., layout.addresses).map { "\($0)=\($1)" }.joined(separator: ",")
        return try start(layout.serveArguments(id, data: layout.data(id)) + flags, ["RAFT_MEMBERS": members])
    }

    private func votes(in log: String) -> [Int] { log.matches(of: /ann has (\d+) votes/).compactMap { Int($0.1) } }

    @Test("It continues after all three processes are killed, and exits with 0 after SIGTERM")
    func restarts() async throws {
        let layout = try makeLayout()
        var acknowledged = 0
        for signal in [SIGKILL, SIGTERM] {
            let programs = try (1...3).map { try serve($0, of: layout, acknowledged == 0 ? ["--bootstrap"] : []) }
            try await eventually("each process votes") { programs.allSatisfy { votes(in: $0.errors).count >= 2 } }
            for program in programs { program.signal(signal) }
            for program in programs {
                let ending = try await program.ending()
                if signal == SIGTERM { #expect(ending.code == 0, "\(ending.errors)") }
            }
            let seen = programs.flatMap { votes(in: $0.errors) }
            #expect(Set(seen).count == seen.count, "two votes got the same number")
            #expect(try #require(seen.min()) > acknowledged, "acknowledged votes are lost")
            acknowledged = try #require(seen.max())
        }
    }

    @Test("Beside a witness, the leader reloads on SIGHUP, and hands over on SIGTERM")
    func signals() async throws {
        let layout = try makeLayout()
        let members = try [1, 2].map { try serve($0, of: layout, ["--bootstrap", "--zone", "zone-\($0)"]) }
        let witness = try serve(3, of: layout, ["--bootstrap", "--witness"])
        try await eventually("both vote") { members.allSatisfy { votes(in: $0.errors).count >= 2 } }
        let id = try #require(members[0].errors.matches(of: /node (\d) leads/).last.flatMap { Int($0.1) })
        let leader = members[id - 1]
        leader.signal(SIGHUP)
        try await eventually("it reloads") { leader.errors.contains("SIGHUP") }
        leader.signal(SIGTERM)
        let ending = try await leader.ending()
        #expect(ending.code == 0 && ending.errors.contains("transferring leadership"), "\(ending.errors)")
        #expect(witness.isRunning && votes(in: witness.errors).isEmpty)
    }

    @Test("A lost directory or a wrong setting ends it with a message and the exit code of `raft serve`")
    func refusals() async throws {
        let layout = try makeLayout()
        let lost = try await serve(1, of: layout).ending()
        #expect(lost.code == 1 && lost.errors.hasPrefix("DurableExample: there is no data in"), "\(lost.errors)")
        #expect(lost.errors.contains("--join") && lost.errors.split(separator: "\n").count == 1)
        for flags in [["--heartbeat", "5"], ["--quota", "1GiB"], ["--bootstrap", "--join"]] {
            let ending = try await serve(1, of: layout, flags).ending()
            #expect(ending.code == 2 && ending.errors.contains(flags[0]), "\(ending.errors)")
        }
    }

    @Test("A member that waits to rejoin reports its start to systemd, although no other member runs")
    func waitingToRejoin() async throws {
        let layout = try makeLayout()
        let first = try serve(1, of: layout, ["--bootstrap"])
        try await eventually("it has started") { first.errors.contains("listens on") }
        first.signal(SIGTERM)
        _ = try await first.ending()
        try FileManager.default.removeItem(atPath: layout.data(1) + "/vote")

        let manager = socket(AF_UNIX, RAFT_SOCK_DGRAM, 0)
        defer { close(manager) }
        let path = directory.file("notify")
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
        let result = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(manager, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        try #require(result == 0)
        let waiting = try start(layout.serveArguments(1, data: layout.data(1)) + ["--rejoin"], ["NOTIFY_SOCKET": path])
        defer { waiting.signal(SIGKILL) }
        try await eventually("it reports") {
            var message = [UInt8](repeating: 0, count: 7)
            return recv(manager, &message, 7, Int32(MSG_DONTWAIT)) == 7 && message == Array("READY=1".utf8)
        }
        #expect(waiting.errors.contains("until a leader takes it back"))
    }

    @Test("`dev` runs three nodes without a step for certificates, and stops them")
    func dev() async throws {
        let dev = try start(["dev"])
        try await eventually("it is ready") { dev.output.contains("Ready.") }
        try await eventually("each node votes") {
            try (1...3).allSatisfy { id in
                !votes(in: try String(contentsOfFile: directory.file("raft-dev/node-\(id).log"), encoding: .utf8))
                    .isEmpty
            }
        }
        dev.signal(SIGINT)
        let ending = try await dev.ending()
        #expect(ending.code == 0, "\(ending.errors)")
    }
}
