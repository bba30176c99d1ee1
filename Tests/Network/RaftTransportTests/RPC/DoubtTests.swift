import Dispatch
import NIOCore
import NIOPosix
import Raft
import RaftTransport
import TestSupport
import Testing

@Suite("A server that does not respond", .live, .timeLimit(.minutes(20)))
struct DoubtTests {
    @Test("A silent server is reported as doubtful. A call keeps waiting, unless it can be repeated elsewhere")
    func silence() async throws {
        let lab = try AttackLab()
        // It sends valid settings and nothing after them, not even the answer to a ping.
        var raw = try lab.raw(.client, try Forge.leaf("URI:raft://test/peer/2", by: lab.root))
        raw.says = RawFrame.settings
        let tls = try lab.context(.client)
        let failure = try await raw.serve { port -> RPCStatus? in
            let connection = try await RPCConnection.connect(
                to: "\(RawTLS.host):\(port)", tls: tls, purpose: .client, on: MultiThreadedEventLoopGroup.singleton,
                timeout: .seconds(120), limits: AttackLab.patient)
            async let failure = status { try await connection.call(Methods.never, [1], timeout: .seconds(240)) }
            let repeatable = await status {
                try await connection.call(Methods.never, [2], timeout: .seconds(240), endsInDoubt: true)
            }
            #expect(repeatable?.code == .unavailable && repeatable?.wasSent == true)
            #expect(connection.isInDoubt && connection.isOpen)
            await connection.close()
            return await failure
        }
        #expect(failure?.code == .unavailable && failure?.wasSent == true)
        await lab.stop()
    }

    @Test("A server that responds again is no longer doubtful")
    func recovery() async throws {
        let authority = try TestAuthority()
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let server = try RPCServer(
            listen: "127.0.0.1:0", tls: authority.context(.peer, "1"), group: group, limits: AttackLab.patient)
        // The server's only thread is blocked, so the server answers nothing.
        let standstill = DispatchSemaphore(value: 0)
        var table = ServiceTable()
        table.register(Methods.echo) { call in
            standstill.wait()
            call.respond(call.request)
        }
        server.serve(.client, table)
        server.start()
        let connection = try await RPCConnection.connect(
            to: "127.0.0.1:\(server.port)", tls: authority.context(.client, "alice"), purpose: .client,
            on: MultiThreadedEventLoopGroup.singleton, timeout: .seconds(120), limits: AttackLab.patient)
        async let answer = connection.call(Methods.echo, [5], timeout: .seconds(240))
        while !connection.isInDoubt { try await Task.sleep(for: .milliseconds(5)) }
        standstill.signal()
        #expect(try await answer == [5])
        #expect(!connection.isInDoubt)
        await connection.close()
        await server.stop()
        try await group.shutdownGracefully()
    }
}
