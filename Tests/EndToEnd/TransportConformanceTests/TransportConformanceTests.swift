import NIOCore
import NIOPosix
import Raft
import RaftSimulation
import RaftTransport
import TestSupport
import Testing

@testable import OwnTransportExample

@Suite("Conformance of transports", .live)
struct TransportConformanceTests {
    typealias Check = TransportConformance.Check

    @Test("The local transport passes every check", arguments: Check.allCases)
    func local(check: Check) async {
        let loop = ThreadLoop(name: "local")
        defer { loop.stop() }
        let conformance = TransportConformance {
            let network = LocalNetwork()
            return .init { (network.transport(for: $0, on: loop), "local:\($0)") }
        }
        #expect(await conformance.violation(of: check) == nil)
    }

    @Test("The TLS transport passes every check", arguments: Check.allCases)
    func tls(check: Check) async throws {
        let directory = try TemporaryDirectory()
        let authority = try CertificateAuthority(name: "test")
        try authority.write(certificate: directory.file("ca.pem"), key: directory.file("ca.key"))
        let firewall = Firewall()
        defer { firewall.close() }
        let conformance = TransportConformance {
            .init(silence: { firewall.forget() }) { id in
                let certificate = directory.file("\(id).pem")
                let key = directory.file("\(id).key")
                try authority.issue(Principal(cluster: "test", node: id)).write(certificate: certificate, key: key)
                let tls = try TLSContext(certificate: certificate, key: key, ca: directory.file("ca.pem"))
                let group = MultiThreadedEventLoopGroup.singleton
                let server = try RPCServer(listen: "127.0.0.1:0", tls: tls, group: group)
                let transport = TLSTransport(server: server, tls: tls, loop: NIOLoop(group.next()))
                return (transport, "127.0.0.1:\(try await firewall.relay(to: server.port))")
            }
        }
        #expect(await conformance.violation(of: check) == nil)
    }

    @Test("The example's transport passes every check", arguments: Check.allCases)
    func example(check: Check) async {
        let firewall = Firewall()
        defer { firewall.close() }
        let conformance = TransportConformance {
            .init(silence: { firewall.forget() }) { _ in
                let transport = TCPTransport()
                let port = try #require(Int(try await transport.listen()))
                return (transport, "\(try await firewall.relay(to: port))")
            }
        }
        #expect(await conformance.violation(of: check) == nil)
    }

    @Test("A transport passes that repeats and reorders what Raft allows, and reports only incarnations")
    func allowed() async {
        let network = BrokenNetwork(nil)
        defer { network.loop.stop() }
        #expect(await TransportConformance { network.place() }.violations() == [])
    }

    @Test("A transport that neglects one duty fails the check for it, with a description", arguments: Bug.allCases)
    func broken(bug: Bug) async throws {
        let network = BrokenNetwork(bug)
        defer { network.loop.stop() }
        let conformance = TransportConformance(timeout: .seconds(2)) { network.place() }
        let (check, text) = bug.violation
        let violation = try #require(await conformance.violation(of: check))
        #expect(violation.check == check)
        #expect(violation.description.hasPrefix("\(check.rawValue): \(text)"))
    }

    @Test("Each check has a planted bug")
    func complete() { #expect(Set(Bug.allCases.map(\.violation.check)) == Set(Check.allCases)) }
}
