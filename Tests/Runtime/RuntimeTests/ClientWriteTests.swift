import Foundation
import NIOCore
import NIOPosix
import RaftActors
import RaftProtocol
import RaftTransport
import TestSupport
import Testing

/// Makes an output from the entry that applies a command.
private protocol Replying {
    associatedtype Output: Sendable
    static var sessions: SessionSupport { get }
    static func output(at id: LogID, padding: Int) -> Output
}

extension Replying {
    static var sessions: SessionSupport { .rebuilt }
}

private struct Machine<Reply: Replying>: StateMachine, Codable {
    struct Command: ReplicatedCommand, Codable { var padding = 0 }
    struct Count: Query {
        static var queryName: String { "count" }
        func answer(from machine: Machine) -> Int { machine.count }
    }
    static var sessions: SessionSupport { Reply.sessions }
    var count = 0

    mutating func apply(_ command: Command, at id: LogID) -> Reply.Output {
        count += 1
        return Reply.output(at: id, padding: command.padding)
    }
}

private enum Entry: Replying {
    static func output(at id: LogID, padding: Int) -> [String] { ["\(id)", String(repeating: "x", count: padding)] }
}

/// Makes the calls about sessions by hand.
private struct DirectClient {
    let connection: RPCConnection
    init(_ connection: RPCConnection) { self.connection = connection }

    func call(_ method: RaftTransport.Method, _ request: [UInt8]) async throws -> [UInt8] {
        try await connection.call(method, request, timeout: .seconds(120))
    }

    func register() async throws -> SessionID {
        try RegisterSessionResponse(decoding: await call(ClientMethods.registerSession, [])).session
    }

    func propose(in session: SessionID) async throws -> [UInt8] {
        var command: [UInt8] = []
        Machine<Entry>.Command().encode(into: &command)
        let number = SessionRequest(session: session, sequence: 1, lowestUnanswered: 1)
        let request = ProposeRequest(command: command, session: number, forwards: false, wantsID: true)
        return try await call(ClientMethods.propose, request.encoded())
    }
}

private enum Nothing: Replying {
    static func output(at id: LogID, padding: Int) {}
}

private enum Checked: Replying {
    struct TooLong: Error, Codable, Equatable {}
    static func output(at id: LogID, padding: Int) -> Result<Int, TooLong> {
        padding > 1 ? .failure(TooLong()) : .success(padding)
    }
}

private enum Uncodable: Replying {
    struct Output {}
    static func output(at id: LogID, padding: Int) -> Output { Output() }
}

private enum Sessionless: Replying {
    static var sessions: SessionSupport { .none }
    static func output(at id: LogID, padding: Int) -> String { "\(id)" }
}

@Suite("The outputs and ids of a client's writes", .live, .timeLimit(.minutes(20)))
struct ClientWriteTests {
    private let lab: RuntimeLab
    private let addresses: [String]
    private let patience = Duration.seconds(120)

    init() throws {
        lab = try RuntimeLab(nodes: 1...2)
        // Outgoing connections take no ports of this address.
        let host = LoopbackRange.preferring("127.78.1.\(Int.random(in: 1...250))")
        let channels = try (1...2).map { _ in
            try ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton).bind(host: host, port: 0).wait()
        }
        addresses = channels.map { "\(host):\($0.localAddress?.port ?? 0)" }
        for channel in channels { try channel.close().wait() }
        let files = lab.files(9)
        try lab.authority.issue(Principal(cluster: "test", role: .client, name: "ann")).write(
            certificate: files.certificate, key: files.key)
    }

    private func node<Reply: Replying>(
        _: Reply.Type, _ id: Int = 1, of count: Int = 1,
        _ body: @escaping @Sendable (RaftNode<Machine<Reply>>) async throws -> Void
    ) async throws {
        var options = NodeOptions<Machine<Reply>>()
        options.clients.allowCommands()
        options.clients.allow(Machine<Reply>.Count.self)
        let node = NodeID(UInt64(id))
        try await withRaftNode(
            id: node, directory: lab.data(node), machine: Machine<Reply>(), listen: addresses[id - 1],
            tls: lab.files(node), members: InitialMembers((0..<count).map { (NodeID(UInt64($0 + 1)), addresses[$0]) }),
            options: options, configure: RuntimeLab.quick, logger: lab.logger, body)
    }

    private func client<Reply: Replying>(
        _: Reply.Type, at id: Int = 1, forwards: Bool = false,
        _ body: (ClusterClient<Machine<Reply>>) async throws -> Void
    ) async throws {
        var options = RaftClientOptions()
        options.timeout = patience
        options.forwardsWrites = forwards
        try await withClusterClient(
            Machine<Reply>.self, endpoints: [addresses[id - 1]], tls: lab.files(9), options: options, body)
    }

    @Test(
        "Each of many concurrent writes learns its own entry, and any member can wait for it", arguments: [false, true])
    func ids(forwards: Bool) async throws {
        try await node(Entry.self, 1, of: 2) { _ in
            try await node(Entry.self, 2, of: 2) { _ in
                for (writer, reader) in [(1, 2), (2, 1)] {
                    try await client(Entry.self, at: writer, forwards: forwards) { writing in
                        try await withThrowingDiscardingTaskGroup { tasks in
                            for _ in 1...99 {
                                tasks.addTask {
                                    let (output, id) = try await writing.writeWithID(.init())
                                    #expect(output[0] == "\(id)")
                                }
                            }
                        }
                        let last = try await writing.writeWithID(.init()).id
                        try await client(Entry.self, at: reader) { reading in
                            let count = try await reading.query(Machine<Entry>.Count(), .atLeast(last.index))
                            #expect(count == 100 * writer)
                        }
                    }
                }
            }
        }
    }

    @Test("A repetition names the first entry, alone and in a batch whose results need two responses")
    func repetitions() async throws {
        try await node(Entry.self) { node in
            try await node.write(.init(), timeout: patience)
            let connection = try await RPCConnection.connect(
                to: addresses[0], tls: TLSContext(lab.files(9)), purpose: .client,
                on: MultiThreadedEventLoopGroup.singleton, timeout: patience)
            func call(_ method: RaftTransport.Method, _ request: [UInt8]) async throws -> [UInt8] {
                try await connection.call(method, request, timeout: patience)
            }
            func command(padding: Int) -> [UInt8] {
                var bytes: [UInt8] = []
                Machine<Entry>.Command(padding: padding).encode(into: &bytes)
                return bytes
            }
            let session = try RegisterSessionResponse(decoding: await call(ClientMethods.registerSession, [])).session
            let numbers = (1...4).map { SessionRequest(session: session, sequence: $0, lowestUnanswered: 1) }
            let single = ProposeRequest(
                command: command(padding: 0), session: numbers[0], forwards: false, wantsID: true)
            let first = try ProposeResponse(decoding: await call(ClientMethods.propose, single.encoded()))
            let id = try #require(first.id)
            #expect(try ProposeResponse(decoding: await call(ClientMethods.propose, single.encoded())) == first)

            let commands = [command(padding: 0), [0xFF], command(padding: 1_500_000), command(padding: 1_500_000)]
            let batch = ProposeBatchRequest(commands: commands.map { $0[...] }, sessions: numbers, wantsIDs: true)
            let front = try BatchResponse(decoding: await call(ClientMethods.proposeBatch, batch.encoded()))
            let request = ReadRestRequest(rest: front.rest).encoded()
            let rest = try BatchResponse(decoding: await call(ClientMethods.readRest, request))
            let codec = try #require(OutputCodec<[String]>.found)
            let applied = try [front.results[2], rest.results[0]].map { try codec.decode($0.get()[...])[0] }
            let named = (front.ids + rest.ids).map { $0.map { "\($0)" } }
            #expect(named == ["\(id)", nil, applied[0], applied[1]])
            await connection.close()
        }
    }

    @Test("Another client can neither read the replies of a session, nor use, renew or close it")
    func foreignSession() async throws {
        try await node(Entry.self) { node in
            try await node.write(.init(), timeout: patience)
            let ofNode = try #require(node.sessions.owners.keys.first)
            let own = DirectClient(try await connect(as: "ann"))
            let other = DirectClient(try await connect(as: "bob"))
            let session = try await own.register()
            let first = try await own.propose(in: session)
            for target in [session, ofNode, SessionID(session.rawValue + 1000)] {
                let status = await #expect(throws: RPCStatus.self) { try await other.propose(in: target) }
                #expect(status?.detail?.code == "sessionExpired")
                let renewal = KeepSessionRequest(session: target, lowestUnanswered: 9).encoded()
                await #expect(throws: RPCStatus.self) { try await other.call(ClientMethods.keepSession, renewal) }
                _ = try await other.call(ClientMethods.closeSession, CloseSessionRequest(session: target).encoded())
            }
            #expect(try await own.propose(in: session) == first)
            #expect(node.sessions.owners[ofNode] != nil)
            // As a member of 0.8.0 registers it.
            _ = try await other.propose(in: node.sessions.register())
            for client in [own, other] { await client.connection.close() }
        }
    }

    private func connect(as name: String) async throws -> RPCConnection {
        var files = lab.files(9)
        files.certificate = lab.directory.file("\(name).pem")
        files.key = lab.directory.file("\(name)-key.pem")
        try lab.authority.issue(Principal(cluster: "test", role: .client, name: name)).write(
            certificate: files.certificate, key: files.key)
        return try await RPCConnection.connect(
            to: addresses[0], tls: TLSContext(files), purpose: .client, on: MultiThreadedEventLoopGroup.singleton,
            timeout: patience)
    }

    @Test("A client takes an output that is Void")
    func void() async throws {
        try await node(Nothing.self) { _ in
            try await client(Nothing.self) { client in
                try await client.write(.init())
                let id = try await client.writeWithID(.init()).id
                #expect(try await client.query(Machine<Nothing>.Count(), .atLeast(id.index)) == 2)
            }
        }
    }

    @Test("A client takes both cases of a Result")
    func result() async throws {
        try await node(Checked.self) { _ in
            try await client(Checked.self) { client in
                let accepted = try await client.write(.init(padding: 1))
                let refused = try await client.writeWithID(.init(padding: 2)).output
                #expect(accepted == .success(1))
                #expect(refused == .failure(Checked.TooLong()))
            }
        }
    }

    @Test("An output that cannot be encoded is refused before the client looks for a node")
    func uncodable() async throws {
        try await client(Uncodable.self) { client in
            let plain = await #expect(throws: RaftClientError.self) { try await client.write(.init()) }
            let withID = await #expect(throws: RaftClientError.self) { try await client.writeWithID(.init()) }
            #expect(plain?.code == .refused)
            #expect(plain?.message.contains("make it Codable") == true)
            #expect(withID == plain)
        }
    }

    @Test("The default options suit a state machine without sessions")
    func withoutSessions() async throws {
        try await node(Sessionless.self) { _ in
            try await client(Sessionless.self) { client in
                let (output, id) = try await client.writeWithID(.init())
                #expect(output == "\(id)")
            }
        }
    }

    @Test("A wait that no node has answered is unavailable")
    func silentCluster() async throws {
        try await client(Entry.self) { client in
            let error = await #expect(throws: RaftClientError.self) {
                try await client.until(Machine<Entry>.Count(), within: .seconds(1)) { _ in true }
            }
            #expect(error?.code == .unavailable)
        }
    }
}
