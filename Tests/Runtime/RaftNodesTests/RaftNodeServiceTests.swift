import ArgumentParser
import Foundation
import RaftCommandLine
import RaftStorage
import TestSupport
import Testing

@testable import RaftNodes

private struct Web: ParsableCommand {
    @Option var logLevel = "info"
    @OptionGroup var flags: NodeFlags
}

@Suite("The node of a program with its own main", .live, .timeLimit(.minutes(20)))
struct RaftNodeServiceTests {
    @Test("A release that is refused at its start leaves the record of the last one, and marks no directory")
    func refusedRollback() async throws {
        let directory = try TemporaryDirectory()
        let address = "127.0.0.1:\(try Ports.free(1)[0])"
        let layout = try DevLayout.make(directory.file("cluster"), addresses: [address])
        func open(version: UInt32, _ flags: [String] = []) async throws -> RaftNodeService<Tally> {
            let web = try Web.parse(layout.serveArguments(1, data: layout.data(1)).dropFirst() + flags)
            return try await RaftNodeService(machine: Tally(), flags: web.flags) { $1.applicationVersion = version }
        }
        let raft = try await open(version: 2, ["--bootstrap", "--members", "1=\(address)"])
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            tasks.addTask { try await raft.run() }
            defer { tasks.cancelAll() }
            try await raft.node.until { $0.applicationVersion == 2 }
        }
        let (record, mark) = (layout.data(1) + "/release", ProgramMark(in: layout.data(1)))
        let recorded = try #require(FileManager.default.contents(atPath: record))
        mark.remove()
        await #expect(throws: RaftError.self) { try await open(version: 1).run() }
        #expect(FileManager.default.contents(atPath: record) == recorded && mark.machine == nil)
    }

    @Test("A program with its own main gets a node from the flags, reads its settings back, and serves clients")
    func service() async throws {
        let directory = try TemporaryDirectory()
        let address = "127.0.0.1:\(try Ports.free(1)[0])"
        let layout = try DevLayout.make(directory.file("cluster"), addresses: [address])
        let first = ["--bootstrap", "--members", "1=\(address)", "--zone", "paris", "--log-level", "debug"]
        let web = try Web.parse(layout.serveArguments(1, data: layout.data(1)).dropFirst() + first)
        #expect(web.logLevel == "debug")
        let raft = try await RaftNodeService(machine: Tally(), flags: web.flags) { options, node in
            options.clients.allow(Tally.Total.self)
            node.maximumSessions = 7
        }
        let configuration = raft.node.configuration
        #expect(configuration.id == 1 && configuration.zone == "paris" && configuration.maximumSessions == 7)
        #expect(raft.node.location?.listen == address && raft.node.location?.directory == layout.data(1))
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            tasks.addTask { try await raft.run() }
            defer { tasks.cancelAll() }
            try await raft.node.untilLeader()
            #expect(try await raft.node.write(.init(amount: 2)) == 2)
            let total = try await withClusterClient(Tally.self, context: layout.contextFile) {
                try await $0.query(Tally.Total())
            }
            #expect(total == 2)
        }
    }
}
