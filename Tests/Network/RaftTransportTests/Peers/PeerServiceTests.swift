import NIOCore
import NIOPosix
import Raft
import TestSupport
import Testing

@testable import RaftTransport

/// Admits every peer and counts the requests.
private final class Counter: PeerReceiver {
    let given = Locked(PeerStanding.voter)
    var peerHooks: PeerHooks? {
        PeerHooks(
            standing: { [given] _ in given.withLock { $0 } }, takesBack: { _, _ in false },
            generation: { ClusterGeneration(id: 0) }, meet: { _, _ in })
    }
    let count = Locked(0)
    let hello = Hello(
        cluster: "test", node: 1, incarnation: Incarnation(rawValue: 1), bootstrap: nil, configuration: .zero)
    func admit(_ hello: Hello) -> Admission { .accepted }
    func receive(_ request: PeerRequest, reply: any ReplyPath) { count.withLock { $0 += 1 } }
}

@Suite("The peer service", .live, .timeLimit(.minutes(20)))
struct PeerServiceTests {
    private let authority: TestAuthority
    private let server: RPCServer
    private let transport: TLSTransport
    private let counter = Counter()

    init() throws {
        authority = try TestAuthority()
        let tls = try authority.context(.peer, "1")
        server = try RPCServer(listen: "127.0.0.1:0", tls: tls, group: MultiThreadedEventLoopGroup.singleton)
        transport = TLSTransport(
            server: server, tls: tls, loop: NIOLoop(MultiThreadedEventLoopGroup.singleton.next()))
        try transport.start(counter)
    }

    /// A connection of node 2 that has not sent its hello message.
    private func connect() async throws -> RPCConnection {
        try await RPCConnection.connect(
            to: "127.0.0.1:\(server.port)", tls: authority.context(.peer, "2"), purpose: .peer,
            on: MultiThreadedEventLoopGroup.singleton, timeout: .seconds(20))
    }

    private func hello(_ node: NodeID, cluster: String = "test") -> [UInt8] {
        PeerCodec.encode(
            Hello(
                cluster: cluster, node: node, incarnation: Incarnation(rawValue: 2), bootstrap: nil,
                configuration: .zero))
    }

    private func end(_ recorder: StreamRecorder) async -> RPCStatus.Code? {
        for await event in recorder.events {
            if case .ended(let code) = event { return code }
        }
        return nil
    }

    @Test("Voters forward calls for anybody but another node, learners not for administrators, and others not at all")
    func forwarding() async throws {
        let method = Method(id: 1, name: "Any", purpose: .admin, roles: [.admin, .client, .peer])
        var table = ServiceTable()
        table.registerForwardable(method) { $0.respond([]) }
        server.serve(.admin, table)
        let connection = try await connect()
        _ = try await connection.call(PeerService.hello(.peer), hello(2), timeout: .seconds(20))
        for (standing, count) in [PeerStanding.voter: 3, .learner: 2, .witness: 0, .stranger: 0] {
            counter.given.withLock { $0 = standing }
            for (place, name) in ["peer/2", "client/app", "admin/ops", "peer/3"].enumerated() {
                let request = ForwardRequest(
                    sender: 2, id: 0, kind: .command, onlyInTerm: nil, timeout: nil,
                    caller: ForwardedCaller(identity: "raft://test/\(name)", method: method.name), payload: [])
                let failure = await status {
                    try await connection.call(
                        PeerMethods.forwardToLeader, PeerCodec.encode(.forward(request)), timeout: .seconds(20))
                }
                #expect((failure == nil) == (place < count), "\(standing) for \(name)")
            }
        }
        await connection.close()
        transport.stop()
    }

    @Test("No link opens before the hello message")
    func helloFirst() async throws {
        let connection = try await connect()
        let recorder = StreamRecorder()
        _ = connection.open(PeerService.link(.peer), recorder)
        #expect(await end(recorder) == .failedPrecondition)
        await connection.close()
        transport.stop()
    }

    @Test("A hello message that is invalid or does not match the certificate is refused, and no link opens after it")
    func falseHello() async throws {
        let connection = try await connect()
        // A valid one first. A later refusal must withdraw that permission.
        _ = try await connection.call(PeerService.hello(.peer), hello(2), timeout: .seconds(20))
        for (bytes, code) in [
            (hello(3), RPCStatus.Code.permissionDenied), (hello(2, cluster: "Test"), .permissionDenied),
            ([0xff, 0xff], .invalidArgument), ([], .invalidArgument),
        ] {
            let failure = await status {
                try await connection.call(PeerService.hello(.peer), bytes, timeout: .seconds(20))
            }
            #expect(failure?.code == code)
            let recorder = StreamRecorder()
            _ = connection.open(PeerService.link(.peer), recorder)
            #expect(await end(recorder) == .failedPrecondition)
        }
        await connection.close()
        transport.stop()
    }

    @Test(
        "An unreadable request closes that peer's connection and no other",
        arguments: [[], [0xff], [0x0a, 2, 0x08, 9]] as [[UInt8]])
    func malformedRequests(bytes: [UInt8]) async throws {
        let bystander = try await connect()
        _ = try await bystander.call(PeerService.hello(.peer), hello(2), timeout: .seconds(20))
        let connection = try await connect()
        _ = try await connection.call(PeerService.hello(.peer), hello(2), timeout: .seconds(20))
        let recorder = StreamRecorder()
        let stream = connection.open(PeerService.link(.peer), recorder)
        #expect(stream.send(bytes))
        #expect(await end(recorder) == .unavailable)
        #expect(!connection.isOpen)
        #expect(counter.count.withLock { $0 } == 0)
        _ = try await bystander.call(PeerService.hello(.peer), hello(2), timeout: .seconds(20))
        await bystander.close()
        transport.stop()
    }
}
