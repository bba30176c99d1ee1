import ArgumentParser
import Logging
import RaftCommandLine
import RaftPlatform
import TestSupport
import Testing

@testable import RaftNodes

private struct Stubborn: NodeProgram, Codable {
    struct Nothing: ReplicatedCommand, Codable {}

    mutating func apply(_ command: Nothing, at id: LogID) {}

    /// Ignores its cancellation for longer than the node waits in silence.
    static func run(on node: RaftNode<Stubborn>) async throws {
        kill(getpid(), SIGTERM)
        while !Task.isCancelled { try? await Task.sleep(for: .seconds(1)) }
        await Task { try? await Task.sleep(for: .seconds(10)) }.value
    }
}

private struct Early: NodeProgram, Codable {
    struct Nothing: ReplicatedCommand, Codable {}

    static let runCount = Locked(0)

    mutating func apply(_ command: Nothing, at id: LogID) {}

    /// Is refused at first, as during a rollout.
    static func run(on node: RaftNode<Early>) async throws {
        let count = runCount.withLock { count in
            count += 1
            return count
        }
        guard count > 1 else { throw RaftError(.unsupportedByMembers, "the command needs version 2") }
        kill(getpid(), SIGTERM)
    }
}

private struct Quoting: NodeProgram, Codable {
    struct Nothing: ReplicatedCommand, Codable {}

    static let logger = Logger(label: "shop")

    mutating func apply(_ command: Nothing, at id: LogID) {}

    static func configure(options: inout NodeOptions<Quoting>, node: inout Configuration) {
        logger.notice("configured")
    }

    static func run(on node: RaftNode<Quoting>) async throws { throw Failure(.refused, "no tea\nforged") }
}

/// Each test has a process of its own, because it signals that process.
@Suite("Signals to a program's node", .processes, .timeLimit(.minutes(10)))
struct NodeSignalTests {
    private func soleNode(in directory: TemporaryDirectory) throws -> [String] {
        let address = "127.0.0.1:\(try Ports.free(1)[0])"
        let layout = try DevLayout.make(directory.file("cluster"), addresses: [address])
        return layout.serveArguments(1, data: layout.data(1)) + ["--bootstrap", "--members", "1=\(address)"]
    }

    @Test("The log has its format from `configure` on, and the last error is one line", arguments: ["text", "json"])
    func log(format: String) async throws {
        let directory = try TemporaryDirectory()
        let arguments = try soleNode(in: directory) + ["--log-format", format]
        let result = await #expect(processExitsWith: .exitCode(1), observing: [\.standardErrorContent]) {
            [arguments = arguments as [String]] in await Quoting.main(arguments)
        }
        let lines = String(decoding: result?.standardErrorContent ?? [], as: UTF8.self).split(separator: "\n")
        let first = try #require(lines.first { $0.contains("configured") })
        #expect(format == "json" ? first.hasPrefix("{") : first.hasSuffix("Z notice configured"))
        #expect(lines.contains { $0.contains("no tea") && $0.contains("forged") }, "\(lines)")
        withExtendedLifetime(directory) {}
    }

    @Test("Work that ignores its cancellation is named in the log")
    func overdueWork() async throws {
        let directory = try TemporaryDirectory()
        let arguments = try soleNode(in: directory)
        let result = await #expect(processExitsWith: .success, observing: [\.standardErrorContent]) {
            [arguments = arguments as [String]] in await Stubborn.main(arguments)
        }
        let log = String(decoding: result?.standardErrorContent ?? [], as: UTF8.self)
        #expect(log.contains("run(on:) has not ended"), "\(log)")
        withExtendedLifetime(directory) {}
    }

    @Test("Work that has to wait for a rollout begins again, and the node does not exit")
    func earlyWork() async throws {
        let directory = try TemporaryDirectory()
        let arguments = try soleNode(in: directory)
        let result = await #expect(processExitsWith: .success, observing: [\.standardErrorContent]) {
            [arguments = arguments as [String]] in await Early.main(arguments)
        }
        let log = String(decoding: result?.standardErrorContent ?? [], as: UTF8.self)
        #expect(log.contains("run(on:) waits for the rollout"), "\(log)")
        withExtendedLifetime(directory) {}
    }

    @Test("A program with its own main outlives the SIGHUP by which its unit reloads")
    func reload() async throws {
        let directory = try TemporaryDirectory()
        let arguments = try soleNode(in: directory)
        await #expect(processExitsWith: .success) { [arguments = arguments as [String]] in
            let flags = try NodeFlags.parse(Array(arguments.dropFirst()))
            let raft = try await RaftNodeService(machine: Stubborn(), flags: flags)
            async let _ = raft.run()
            try await raft.node.untilLeader()
            kill(getpid(), SIGHUP)
            try await raft.node.write(.init())
        }
        withExtendedLifetime(directory) {}
    }
}
