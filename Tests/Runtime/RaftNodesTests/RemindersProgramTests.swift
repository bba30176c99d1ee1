import Foundation
import RaftCommandLine
import TestSupport
import Testing

/// Runs a program with timers and effects as real processes.
@Suite("The program of an application", .processes, .serialized, .timeLimit(.minutes(20)))
struct RemindersProgramTests {
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private func start(_ arguments: [String], _ variables: [String: String] = [:]) throws -> RunningProgram {
        try RaftProgram.start(arguments, program: "RemindersExample", environment: variables, in: directory.path)
    }

    /// Repeats the command until it is acknowledged. Equal texts are the same timer.
    private func add(_ text: String, after seconds: Int, _ variables: [String: String] = [:]) async throws {
        try await eventually("the reminder is set") {
            try await start(["add", text, "--after", "\(seconds)"], variables).ending().code == 0
        }
    }

    @Test("Under `dev`, a client's command sets a timer, whose effect runs")
    func dev() async throws {
        let dev = try start(["dev"])
        try await eventually("it is ready") { dev.output.contains("Ready.") }
        try await add("tea", after: 1)
        try await eventually("a node reminds") {
            try (1...3).contains { id in
                try String(contentsOfFile: directory.file("raft-dev/node-\(id).log"), encoding: .utf8).contains(": tea")
            }
        }
        dev.signal(SIGINT)
        let ending = try await dev.ending()
        #expect(ending.code == 0, "\(ending.errors)")
    }

    @Test("Beside a witness, a timer survives a restart of all members")
    func witness() async throws {
        let layout = try DevLayout.make(directory.file("cluster"), addresses: Ports.free(3).map { "127.0.0.1:\($0)" })
        let members = zip(1..., layout.addresses).map { "\($0)=\($1)" }.joined(separator: ",")
        func serve(_ flags: [String]) throws -> [RunningProgram] {
            try (1...3).map { id in
                let role = id == 3 ? ["--witness"] : []
                let arguments = layout.serveArguments(id, data: layout.data(id)) + flags + role
                return try start(arguments, ["RAFT_MEMBERS": members])
            }
        }
        let first = try serve(["--bootstrap"])
        try await add("jam", after: 3, ["RAFT_CONTEXT": layout.contextFile])
        for program in first { program.signal(SIGTERM) }
        for program in first { #expect(try await program.ending().code == 0) }
        let second = try serve([])
        // On a slow machine, the timer may have fired before the restart.
        try await eventually("a member reminds") { (first + second).contains { $0.errors.contains(": jam") } }
        #expect(second.allSatisfy { $0.isRunning })
    }
}
