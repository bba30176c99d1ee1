import Foundation
import RaftActors
import RaftCommandLine
import RaftStorage
import TestSupport
import Testing

private struct Chat: ReplicatedApplication, Codable {
    struct Line: ReplicatedCommand, Codable, Equatable {
        var to: String
        var text: String
    }
    typealias EmittedEvent = Line

    mutating func apply(_ line: Line, in context: inout Context) -> EventPosition { context.emit(line) }
}

@Suite("Clients that follow events", .live, .timeLimit(.minutes(20)))
struct ClientEventTests {
    private let lab: RuntimeLab
    private let address: String

    init() throws {
        lab = try RuntimeLab(nodes: 1...2)
        address = "127.0.0.1:\(try Ports.free(1)[0])"
    }

    private func client(_ name: String) throws -> ClusterClient<Chat> {
        let (certificate, key) = (lab.directory.file("\(name).pem"), lab.directory.file("\(name)-key.pem"))
        try lab.authority.issue(Principal(cluster: "test", role: .clientRead, name: name)).write(
            certificate: certificate, key: key)
        let tls = TLSFiles(certificate: certificate, key: key, ca: lab.directory.file("ca.pem"))
        return try ClusterClient(endpoints: [address], tls: tls)
    }

    private func run<Value: Sendable>(
        in directory: String = "old", allowsEvents: Bool = true,
        _ body: @escaping @Sendable (RaftNode<Chat>) async throws -> Value
    ) async throws -> Value {
        var options = NodeOptions<Chat>()
        options.clients.allowCommands()
        if allowsEvents { options.clients.allowEvents { line, caller in line.to == caller.name } }
        return try await withRaftNode(
            id: 1, directory: lab.data(1) + directory, machine: Chat(), listen: address, tls: lab.files(1),
            members: InitialMembers([(1, address)]), options: options, configure: RuntimeLab.quick, logger: lab.logger,
            body)
    }

    private func refusal(of client: ClusterClient<Chat>, after position: EventPosition) async -> RaftClientError.Code? {
        await #expect(throws: RaftClientError.self) { try await client.events(after: position).first { _ in true } }?
            .code
    }

    @Test("A client gets its own events through a restart, and its position passes those of others")
    func following() async throws {
        let ann = try client("ann")
        let seen = Locked((texts: [String](), position: EventPosition?.none))
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            tasks.addTask {
                for try await page in ann.events(after: .start) {
                    seen.withLock { $0 = ($0.texts + page.events.map(\.text), page.position) }
                }
            }
            for texts in [["a", "b"], ["c", "d"]] {
                try await run { node in
                    for text in texts { _ = try await node.write(.init(to: "ann", text: text)) }
                    let last = try await node.write(.init(to: "bob", text: "secret"))
                    try await eventually("the position is the last one") { seen.withLock { $0.position } == last }
                    #expect(try await ann.events(after: nil).first { _ in true }?.position == last)
                }
            }
            tasks.cancelAll()
            try await tasks.waitForAll()
        }
        #expect(seen.withLock { $0.texts } == ["a", "b", "c", "d"])
        await ann.close()
    }

    @Test("Without a rule, no client may follow")
    func closed() async throws {
        let ann = try client("ann")
        try await run(allowsEvents: false) { _ in #expect(await refusal(of: ann, after: .start) == .notAuthorized) }
        await ann.close()
    }

    @Test("After a restore, a reader that has seen lost events is told, and one that has not continues")
    func restore() async throws {
        let backup = lab.directory.file("backup")
        let (saved, lost) = try await run { node in
            let saved = try await node.write(.init(to: "ann", text: "saved"))
            _ = try await node.triggerSnapshot()
            let file = try #require(try SnapshotDirectory.inspect(lab.data(1) + "old", verifies: false).first).path
            try FileManager.default.copyItem(atPath: file, toPath: backup)
            return (saved, try await node.write(.init(to: "ann", text: "again")))
        }
        var generator = RandomSource(seed: 1)
        let members = try ClusterConfiguration(voters: [.init(id: 1, address: address)])
        try OfflineRestore(backup, cluster: "test", node: 1, members: members, using: &generator)
            .apply(into: lab.data(1) + "new", machine: { HostedApplication(Chat()) })

        let ann = try client("ann")
        try await run(in: "new") { node in
            #expect(await refusal(of: ann, after: lost) == .historyReplaced)
            for text in ["again", "more"] { _ = try await node.write(.init(to: "ann", text: text)) }
            #expect(await refusal(of: ann, after: lost) == .historyReplaced)
            #expect(try await ann.events(after: saved).first { _ in true }?.events.map(\.text) == ["again", "more"])
            let error = await #expect(throws: RaftError.self) { try await node.events(after: lost).first { _ in true } }
            #expect(error?.code == .historyReplaced)
        }
        await ann.close()
    }
}
