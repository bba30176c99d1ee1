import NIOCore
import RaftPlatform
import Testing

@testable import RaftTransport

@Suite("Errors and addresses in messages to operators")
struct NetworkTextTests {
    @Test("An I/O error is told in the system's words, without the internal call that failed")
    func errors() {
        let reset = IOError(errnoCode: ECONNRESET, reason: "read(descriptor:pointer:size:)")
        #expect(describe(reset) == "connection reset by peer")
        #expect(describe(ChannelError.alreadyClosed) == "\(ChannelError.alreadyClosed)")
    }

    @Test("An address is an IP address and a port", arguments: [("10.0.0.7", "10.0.0.7:7001"), ("::1", "[::1]:7001")])
    func addresses(ip: String, text: String) throws {
        #expect(try SocketAddress(ipAddress: ip, port: 7001).text == text)
    }
}
