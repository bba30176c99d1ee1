import NIOCore
import Raft
import RaftPlatform
import TestSupport
import Testing

@testable import RaftTransport

@Suite("Another protocol on the same listener", .live, .timeLimit(.minutes(20)))
struct ApplicationProtocolTests {
    /// Says who called, and says goodbye when the connection must end.
    private final class Greeter: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer

        private let connection: AcceptedConnection
        private let greeted: Locked<Int>

        init(_ connection: AcceptedConnection, _ greeted: Locked<Int>) {
            self.connection = connection
            self.greeted = greeted
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            say(connection.principal.uri, context)
            greeted.withLock { $0 += 1 }
        }

        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            guard event is ChannelShouldQuiesceEvent else { return context.fireUserInboundEventTriggered(event) }
            say(" goodbye", context)
            context.close(promise: nil)
        }

        private func say(_ text: String, _ context: ChannelHandlerContext) {
            context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: text)), promise: nil)
        }
    }

    private func client(_ lab: AttackLab, _ purpose: Purpose) throws -> RawTLS {
        var raw = try lab.raw(purpose, lab.honest(purpose))
        raw.alpn = RawTLS.protocols("other/1")
        raw.says = [1]
        return raw
    }

    @Test("It gets the caller's identity and is told when to end; other roles are refused in the handshake")
    func plugged() async throws {
        signal(SIGPIPE, SIG_IGN)
        let lab = try AttackLab()
        let greeted = Locked(0)
        lab.server.serve(protocol: "other/1", to: [.client]) { connection, channel in
            try channel.pipeline.syncOperations.addHandler(Greeter(connection, greeted))
        }
        let refused = try await client(lab, .admin).connect(to: lab.port)
        #expect(refused.bytes.isEmpty)
        let raw = try client(lab, .client)
        async let outcome = raw.connect(to: lab.port)
        while greeted.withLock({ $0 }) == 0 { try await Task.sleep(for: .milliseconds(5)) }
        for purpose in Purpose.ofCalls { #expect(try await lab.serves(purpose), "our own protocols are still served") }
        await lab.stop()
        let answer = try await outcome
        #expect(answer.protocolName == "other/1")
        #expect(String(decoding: answer.bytes, as: UTF8.self) == "raft://test/client/alice goodbye")
    }

    @Test("The server chooses HTTP/2 wherever a client lists it, and otherwise the first protocol that it serves")
    func preference() async throws {
        signal(SIGPIPE, SIG_IGN)
        let lab = try AttackLab()
        func chosen(from offer: [UInt8]) async throws -> String? {
            var raw = try client(lab, .client)
            raw.alpn = offer
            return try await raw.connect(to: lab.port).protocolName
        }
        func serve(_ name: String) {
            lab.server.serve(protocol: name, to: [.client]) { _, channel in channel.close(promise: nil) }
        }
        for name in ["http/1.1", "other/1"] { serve(name) }
        var names = [try await chosen(from: RawTLS.protocols("h2", "other/1", "http/1.1"))]
        serve("h2")
        names.append(try await chosen(from: RawTLS.protocols("http/1.1", "h2")))
        names.append(try await chosen(from: RawTLS.protocols("h2", "http/1.1")))
        names.append(try await chosen(from: RawTLS.protocols("h3", "http/1.1", "other/1")))
        #expect(names == ["other/1", "h2", "h2", "http/1.1"])
        await lab.stop()
    }
}
