import NIOCore
import Raft
import Testing

@testable import RaftTransport

@Suite("Transport limits")
struct TransportLimitsTests {
    private func refusal(_ change: (inout TransportLimits) -> Void) -> String? {
        var limits = TransportLimits()
        change(&limits)
        do throws(RaftError) {
            try limits.validate()
            return nil
        } catch {
            return error.message
        }
    }

    @Test("The default limits are valid")
    func defaults() { #expect(refusal { _ in } == nil) }

    @Test("Programs that set the older fields still limit their clients with them")
    func olderFields() {
        var limits = TransportLimits()
        #expect(limits.pauseTimeout > .seconds(60))
        limits.maximumQueuedBytesInAll = 1 << 20
        limits.keepaliveTimeout = .seconds(3)
        #expect(limits.maximumMemoryBytes == 1 << 20 && limits.pauseTimeout == .seconds(3))
        limits.pauseTimeout = .seconds(9)
        limits.keepaliveTimeout = .seconds(4)
        #expect(limits.pauseTimeout == .seconds(9))
    }

    @Test("Each count and each duration must be above zero")
    func counts() {
        let counts: [(String, WritableKeyPath<TransportLimits, Int>)] = [
            ("maximumConnections", \.maximumConnections), ("maximumHandshakes", \.maximumHandshakes),
            ("maximumConnectionsPerAddress", \.maximumConnectionsPerAddress),
            ("maximumHandshakesPerAddress", \.maximumHandshakesPerAddress),
            ("maximumFailedHandshakesPerAddress", \.maximumFailedHandshakesPerAddress),
            ("maximumCallsInFlight", \.maximumCallsInFlight),
            ("maximumCallsInFlightPerCaller", \.maximumCallsInFlightPerCaller),
            ("maximumMessageBytes", \.maximumMessageBytes),
            ("maximumPartialBytes", \.maximumPartialBytes), ("maximumQueuedBytes", \.maximumQueuedBytes),
            ("maximumMemoryBytes", \.maximumMemoryBytes), ("streamCredit", \.streamCredit),
        ]
        for (name, path) in counts {
            #expect(refusal { $0[keyPath: path] = 0 }?.hasPrefix("\(name) 0 ") == true)
            if path != \.maximumConnections { #expect(refusal { $0[keyPath: path] = 1 } == nil) }
        }
        let times: [(String, WritableKeyPath<TransportLimits, Duration>)] = [
            ("handshakeTimeout", \.handshakeTimeout), ("keepaliveInterval", \.keepaliveInterval),
            ("keepaliveTimeout", \.keepaliveTimeout), ("stallTimeout", \.stallTimeout),
            ("idleTimeout", \.idleTimeout), ("pauseTimeout", \.pauseTimeout),
        ]
        for (name, path) in times { #expect(refusal { $0[keyPath: path] = .zero }?.hasPrefix("\(name) ") == true) }
    }

    @Test("Limits that contradict each other are refused with both values", arguments: [-1, 0, 1])
    func contradictions(_ over: Int) {
        let reserved = refusal {
            $0.maximumConnections = 10
            $0.reservedPeerConnections = 10 + over
        }
        #expect((reserved == nil) == (over < 0))
        let keepalive = refusal { $0.keepaliveInterval = $0.keepaliveTimeout + .milliseconds(over) }
        #expect((keepalive == nil) == (over < 0))
        let message = refusal { $0.maximumMessageBytes = (4 << 20) + over }
        #expect((message == nil) == (over <= 0))
    }

    @Test(
        "The port does not distinguish addresses; for IPv6 only the first half counts, and mapped IPv4 counts as IPv4"
    )
    func addresses() throws {
        func address(_ text: String, _ port: Int = 1) throws -> RemoteAddress? {
            RemoteAddress(try SocketAddress(ipAddress: text, port: port))
        }
        #expect(try address("10.0.0.1", 1) == address("10.0.0.1", 2))
        #expect(try address("10.0.0.1") != address("10.0.0.2"))
        #expect(try address("2001:db8::1") == address("2001:db8::ffff:1"))
        #expect(try address("2001:db8::1") != address("2001:db8:0:1::1"))
        #expect(try address("::ffff:10.0.0.1") == address("10.0.0.1"))
        #expect(RemoteAddress(nil) == nil)
        #expect(RemoteAddress(try SocketAddress(unixDomainSocketPath: "/tmp/x")) == nil)
    }
}
