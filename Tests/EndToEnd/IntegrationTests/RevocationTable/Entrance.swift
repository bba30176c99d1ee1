import Raft
import RaftProtocol

@testable import RaftTransport

/// A way into a member.
enum Entrance: CaseIterable {
    case native, batch, stream, forwarded, relayed, http, etcd, admin, peer, snapshot

    /// The id under which the test forwards and relays, as a member that has heard of no revocation.
    static let unawareMember: NodeID = 9

    var role: String {
        switch self {
        case .admin: "admin"
        case .peer, .snapshot: "peer"
        default: "client"
        }
    }

    /// The name in the TLS handshake.
    var protocolName: String {
        switch self {
        case .native, .batch, .stream: Purpose.client.rawValue
        case .forwarded, .relayed, .peer: Purpose.peer.rawValue
        case .snapshot: Purpose.snapshot.rawValue
        case .admin: Purpose.admin.rawValue
        case .http: "http/1.1"
        case .etcd: "h2"
        }
    }

    /// The message that names a caller other than that of the connection.
    var carrier: String? { [.forwarded: "ForwardRequest", .relayed: "InGroupRequest"][self] }

    func exists(onHost: Bool) -> Bool {
        onHost ? ![.stream, .forwarded, .etcd, .snapshot].contains(self) : self != .relayed
    }
}

/// Tries keys at the entrances of one member. It needs no quorum, because any answer from behind an entrance shows the admission.
struct EntranceTester {
    let cluster: ServedCluster
    let address: String
    /// A host refuses the relays of other generations.
    var generation: UInt64 = 0

    /// For each key: `admitted`, `revoked`, or what else has happened.
    func verdicts(at entrance: Entrance, for stems: [String]) async throws -> [String] {
        var verdicts: [String] = []
        for stem in stems {
            guard let probe = try await probe(entrance, as: tls(stem)) else { return try await http(entrance, stems) }
            let text = (probe.unsent ?? probe.failure)?.message ?? ""
            let isIn = probe.unsent == nil && probe.failure?.code != .permissionDenied
            verdicts.append(text.contains("revoked") ? "revoked" : isIn ? "admitted" : text)
        }
        return verdicts
    }

    private func tls(_ stem: String) throws -> TLSContext {
        try TLSContext(
            certificate: cluster.file(stem + ".pem"), key: cluster.file(stem + ".key"), ca: cluster.file("ca.pem"))
    }

    /// Nil if the protocol is not ours.
    private func probe(_ entrance: Entrance, as key: TLSContext) async throws -> Probe? {
        var caller = key.principal
        caller.origin = CallerOrigin(key.current.chain, at: nil)
        switch entrance {
        case .http, .etcd: return nil
        case .native: return await .call(ClientMethods.put, [0xFF], as: key, at: address)
        case .batch: return await .call(ClientMethods.writeBatch, [0xFF], as: key, at: address)
        case .stream: return await .stream(ClientMethods.watch, as: key, at: address)
        case .admin: return await .call(ClientMethods.readRevocations, as: key, at: address)
        case .peer: return await .call(PeerMethods.revocations, as: key, at: address)
        case .snapshot: return await .call(PeerService.hello(.snapshot), [0xFF], as: key, at: address)
        case .relayed:
            var request = InGroupRequest(group: "none", method: 0, request: [])
            (request.caller, request.callerOrigin) = (caller.uri, caller.origin.encoded)
            request.generation = generation
            return try await .call(HostMethods.relay, request.encoded(), as: tls("unaware"), at: address)
        case .forwarded:
            let hello = Hello(
                cluster: "test", node: Entrance.unawareMember, incarnation: Incarnation(rawValue: 9), bootstrap: nil,
                configuration: .zero)
            let request = ForwardRequest(
                sender: hello.node, id: 0, kind: .command, onlyInTerm: nil, timeout: nil,
                caller: ForwardedCaller(caller, calling: ClientMethods.keepLease), payload: [0xFF])
            return try await .call(
                PeerMethods.forwardToLeader, PeerCodec.encode(.forward(request)),
                after: (PeerMethods.hello, PeerCodec.encode(hello)), as: tls("unaware"), at: address)
        }
    }

    private func http(_ entrance: Entrance, _ stems: [String]) async throws -> [String] {
        let script = #"""
            python3 - \#(address) \#(entrance.protocolName) \#(stems.joined(separator: " ")) <<'END'
            import socket, ssl, sys
            address, protocol, *stems = sys.argv[1:]
            for stem in stems:
                context = ssl.create_default_context(cafile="ca.pem")
                context.check_hostname = False
                context.load_cert_chain(stem + ".pem", stem + ".key")
                context.set_alpn_protocols([protocol])
                try:
                    with context.wrap_socket(socket.create_connection(tuple(address.split(":")), 30)) as link:
                        try: link.send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" if protocol == "h2" else b"GET / HTTP/1.1\r\nHost: a\r\n\r\n")
                        except OSError: pass
                        print("admitted" if link.recv(1) else "closed")
                except OSError as error: print("revoked" if "revoked" in str(error) else error)
            END
            """#
        return try await cluster.shell(script).split(separator: "\n").map(String.init)
    }
}
