import NIOPosix
import RaftProtocol
import TestSupport
import Testing

@testable import Raft
@testable import RaftRouting
@testable import RaftTransport

@Suite("What a client learns about a failed call", .live, .timeLimit(.minutes(20)))
struct ReasonTests {
    private let directory: TemporaryDirectory
    private let authority: CertificateAuthority

    init() throws {
        directory = try TemporaryDirectory()
        authority = try CertificateAuthority(name: "test")
        try authority.write(certificate: directory.file("ca.pem"), key: directory.file("ca-key.pem"))
        for role in [Role.peer, .client] {
            let files = files(role)
            try authority.issue(Principal(cluster: "test", role: role, name: "1"))
                .write(certificate: files.certificate, key: files.key)
        }
    }

    private func files(_ role: Role) -> TLSFiles {
        TLSFiles(
            certificate: directory.file("\(role).pem"), key: directory.file("\(role)-key.pem"),
            ca: directory.file("ca.pem"))
    }

    /// Puts at a server that answers with 2,000 bytes, and returns the failure.
    private func put(server own: TLSFiles, client: TLSFiles, limits: TransportLimits = .init()) async throws
        -> RPCStatus
    {
        let group = MultiThreadedEventLoopGroup.singleton
        let server = try RPCServer(listen: "127.0.0.1:0", tls: TLSContext(own), group: group)
        var table = ServiceTable()
        table.register(ClientMethods.put) { $0.respond(Array(repeating: 0, count: 2000)) }
        server.serve(.client, table)
        server.start()
        let failure = await #expect(throws: RPCStatus.self) {
            let connection = try await RPCConnection.connect(
                to: "127.0.0.1:\(server.port)", tls: TLSContext(client), purpose: .client, on: group,
                timeout: .seconds(60),
                limits: limits)
            _ = try await connection.call(ClientMethods.put, [], timeout: .seconds(60))
        }
        await server.stop()
        return try #require(failure)
    }

    @Test("A write whose response is too large for its caller may have been applied, and is not repeated")
    func largeResponse() async throws {
        var limits = TransportLimits()
        limits.maximumMessageBytes = 1000
        let status = try await put(server: files(.peer), client: files(.client), limits: limits)
        #expect(status.code == .resourceExhausted && CallPolicy.mayHaveHappened(status))
        #expect(CallPolicy.judge(status, isRead: false, endpoint: "a").isFinal)
    }

    @Test("A revoked certificate has its reason, whichever side holds it", arguments: [Role.peer, .client])
    func revoked(holder: Role) async throws {
        let list = directory.file("crl.pem")
        _ = try authority.revoke([files(holder).certificate], in: list)
        var server = files(.peer)
        var client = files(.client)
        if holder == .peer { client.crl = list } else { server.crl = list }
        let status = try await put(server: server, client: client)
        #expect(RaftClientError.Reason(status) == .revoked)
        // `raft cert revoke` of 0.5.0 searches for this word.
        #expect(status.message.contains("revoked"))
    }

    @Test("A hold has its reason in any wording, also after a member has forwarded the call")
    func held() throws {
        let hold = RaftError(.invalidConfiguration, "other words", isHeld: true)
        #expect(RaftClientError.Reason(RPCStatus(hold)) == .held)
        #expect(RaftClientError.Reason(RPCStatus(RaftError(hold.code, hold.message))) == .node(.invalidConfiguration))
        let bytes = PeerCodec.encode(.forward(ForwardReply(id: 1, result: .failure(hold))))
        guard case .forward(let reply) = try PeerCodec.decodeReply(bytes) else { throw Unexpected("another reply") }
        #expect(reply.result.failure?.isHeld == true)
    }
}
