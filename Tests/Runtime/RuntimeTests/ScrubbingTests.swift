import Foundation
import RaftActors
import RaftStorage
import TestSupport
import Testing

@Suite("Damaged files of embedded nodes and hosts", .live, .timeLimit(.minutes(20)))
struct ScrubbingTests {
    private static let patience = Duration.seconds(200)

    private static func segment(_ lab: RuntimeLab) -> String { lab.data(1) + "/log/0000000000000001.segment" }

    /// Adds 3 in two commands, and damages the first of them.
    static func addAndDamage<Machine>(_ node: RaftNode<Machine>, in path: String) async throws
    where Machine.Command == Counter.Add, Machine.Output == Int {
        let command = Counter.Add(amount: 1, padding: .init(repeating: 9, count: 40))
        for next in [command, .init(amount: 2)] { try await RuntimeLab.propose(next, node) }
        var bytes: [UInt8] = []
        command.encode(into: &bytes)
        let file = try POSIXFileSystem().open(path, .readWrite)
        try file.write([~bytes[0]], at: try #require(file.bytes(0..<4096).firstRange(of: bytes)).lowerBound)
    }

    private static func damageAndWait(_ node: RaftNode<Counter>, in path: String) async throws {
        try await addAndDamage(node, in: path)
        try await eventually("the repair", limit: patience) { !FileManager.default.fileExists(atPath: path) }
    }

    private func host(
        _ lab: RuntimeLab, scrubs: Bool = false, _ body: @escaping @Sendable (RaftHost<Counter>) async throws -> Void
    ) async throws {
        try await withRaftHost(
            id: 1, directory: lab.data(1), listen: "127.0.0.1:0", tls: lab.files(1), hosts: [1: "127.0.0.1:0"],
            configure: { if scrubs { $0.scrubInterval = .milliseconds(200) } }, logger: lab.logger,
            machine: { _ in Counter() }, body)
    }

    @Test("A running node replaces a damaged segment")
    func node() async throws {
        let lab = try RuntimeLab()
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: Counter(), listen: "127.0.0.1:0", tls: lab.files(1),
            members: [1: "127.0.0.1:9"], configure: { $0.scrubInterval = .milliseconds(200) }, logger: lab.logger,
            { [path = Self.segment(lab)] in try await Self.damageAndWait($0, in: path) })
        #expect(try DirectoryCheck(lab.data(1)).isWhole)
        #expect(try await lab.run { try await RuntimeLab.add(1, $0) } == 4)
    }

    @Test("A running host replaces a damaged segment")
    func runningHost() async throws {
        let lab = try RuntimeLab()
        try await host(lab, scrubs: true) { [path = Self.segment(lab)] host in
            try await host.create("a", on: [1], timeout: Self.patience)
            try await Self.damageAndWait(host.group("a"), in: path)
        }
        #expect(try DirectoryCheck(lab.data(1)).isWhole)
        try await host(lab) { host in
            let total = try await RuntimeLab.add(1, host.group("a"))
            #expect(total == 4)
        }
    }

    @Test("A host starts without the one replica whose entry is damaged")
    func startingHost() async throws {
        let lab = try RuntimeLab()
        try await host(lab) { [path = Self.segment(lab)] host in
            try await host.create("a", on: [1], timeout: Self.patience)
            try await Self.addAndDamage(host.group("a"), in: path)
            try await host.create("b", on: [1], timeout: Self.patience)
            _ = try await RuntimeLab.add(5, host.group("b"))
        }
        try await host(lab) { host in
            let total = try await RuntimeLab.add(1, host.group("b"))
            #expect(total == 6)
            #expect(
                #expect(throws: RaftError.self) { try host.group("a") }?.message.contains("replace-host 1 1") == true)
        }
    }
}
