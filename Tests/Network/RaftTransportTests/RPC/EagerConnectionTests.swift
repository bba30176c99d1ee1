import NIOCore
import NIOPosix
import Raft
import RaftTransport
import TestSupport
import Testing

@Suite("Calls that do not wait for the server's first frame", .live, .timeLimit(.minutes(20)))
struct EagerConnectionTests {
    let authority: TestAuthority
    init() throws { authority = try TestAuthority() }

    private func connect(_ endpoint: String, _ tls: TLSContext) async throws -> RPCConnection {
        try await RPCConnection.connectEagerly(
            to: endpoint, tls: tls, purpose: .client, on: MultiThreadedEventLoopGroup.singleton, timeout: .seconds(120),
            limits: AttackLab.patient)
    }

    @Test(
        "The first call is sent at once, and a server that says goodbye without a word has not read it"
    )
    func first() async throws {
        let lab = try AttackLab()
        let tls = try lab.context(.client)
        var raw = try lab.raw(.client, try Forge.leaf("URI:raft://test/peer/2", by: lab.root))
        for saysGoodbye in [true, false] {
            // It waits for the client's settings and a request of one byte, and never says anything.
            raw.ends = (32 + 16 + 12 + 1, saysGoodbye)
            let failure = try await raw.serve { port in
                await status {
                    try await connect("\(RawTLS.host):\(port)", tls)
                        .call(AttackLab.echo[.client]!, [1], timeout: .seconds(240))
                }
            }
            #expect(failure?.code == .unavailable && failure?.wasSent == !saysGoodbye, "\(failure?.message ?? "")")
        }
        await lab.stop()
    }

    @Test("Large calls, many calls and streams wait until the server has said what it accepts")
    func others() async throws {
        let server = try TestServer(authority)
        let connection = try await connect(server.endpoint, authority.context(.client, "alice"))
        let recorder = StreamRecorder()
        let stream = connection.open(Methods.echoStream, recorder)
        stream.send([5])
        async let large = connection.call(
            Methods.echo, [UInt8](repeating: 7, count: 1 << 20), timeout: .seconds(60))
        let answers = await withTaskGroup(of: Bool.self) { tasks in
            for number in 0..<100 {
                tasks.addTask {
                    let request = [UInt8(number)]
                    return (try? await connection.call(Methods.echo, request, timeout: .seconds(60))) == request
                }
            }
            return await tasks.reduce(into: 0) { $0 += $1 ? 1 : 0 }
        }
        #expect(answers == 100)
        #expect(try await large.count == 1 << 20)
        var events = recorder.events.makeAsyncIterator()
        #expect(await events.next() == .message([5]))
        await connection.close()
        await server.server.stop()
    }

    @Test("If the server refuses the certificate, the calls fail with that reason and were not served")
    func refusal() async throws {
        let server = try TestServer(authority)
        let tls = try authority.context(.metrics, "prometheus")
        for _ in 0..<10 {
            let failure = await status {
                try await connect(server.endpoint, tls).call(Methods.echo, [1], timeout: .seconds(60))
            }
            #expect(failure?.code == .unauthenticated && failure?.wasSent == false, "\(failure?.message ?? "")")
            #expect(failure?.message.contains("does not accept certificate raft://test/metrics/prometheus") == true)
        }
        await server.server.stop()
    }

    @Test("The round trip is measured as soon as the server has spoken")
    func roundTrip() async throws {
        let server = try TestServer(authority)
        let connection = try await connect(server.endpoint, authority.context(.client, "alice"))
        while connection.roundTrip == nil { try await Task.sleep(for: .milliseconds(1)) }
        #expect(connection.failure == nil)
        await connection.close()
        #expect(connection.failure?.wasSent == false)
        await server.server.stop()
    }
}
