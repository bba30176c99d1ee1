import Foundation
import NIOPosix
import RaftActors
import RaftTransport
import TestSupport
import Testing

@Suite("Embedded nodes and hosts with a listener for members", .loopbackRange, .serialized, .timeLimit(.minutes(20)))
struct PeerListenerTests {
    private static let patience = Duration.seconds(200)
    /// Each has its own authority.
    private let lab, peers: RuntimeLab
    private let ip = "127.22.\(Int.random(in: 1...250)).\(Int.random(in: 1...250))"

    init() throws { (lab, peers) = (try RuntimeLab(nodes: 1...3), try RuntimeLab(nodes: 1...3)) }

    private func client(_ id: NodeID) -> String { "\(ip):2200\(id)" }
    private func peer(_ id: NodeID) -> String { "\(ip):2210\(id)" }
    private func address(_ id: NodeID) -> String { client(id) + "+" + peer(id) }

    private func listener(_ id: NodeID) -> PeerListener {
        let files = peers.files(id)
        return PeerListener(listen: peer(id), certificate: files.certificate, key: files.key, ca: files.ca)
    }

    private func node(
        _ id: NodeID, _ listener: PeerListener?, members: InitialMembers? = nil,
        _ body: @escaping @Sendable (RaftNode<Counter>) async throws -> Void = { _ in }
    ) async throws {
        var options = NodeOptions<Counter>()
        options.peerListener = listener
        try await withRaftNode(
            id: id, directory: lab.data(id), machine: Counter(), listen: client(id), tls: lab.files(id),
            members: members ?? [1: address(1), 2: address(2)], options: options, logger: lab.logger, body)
    }

    private func connect(_ endpoint: String, _ files: TLSFiles, _ purpose: Purpose) async throws -> RPCConnection {
        try await RPCConnection.connect(
            to: endpoint, tls: TLSContext(files), purpose: purpose, on: MultiThreadedEventLoopGroup.singleton,
            timeout: Self.patience)
    }

    private func files(_ role: CertificateRole, from lab: RuntimeLab) throws -> TLSFiles {
        let files = lab.files(9)
        try lab.authority.issue(Principal(cluster: "test", certificateRole: role, name: "ops")).write(
            certificate: files.certificate, key: files.key)
        return files
    }

    @Test("Members replicate at their own listeners, and neither authority counts at the other listener")
    func nodes() async throws {
        try await node(1, listener(1)) { first in
            try await node(2, listener(2)) { second in
                for node in [first, second] {
                    try await eventually("a write", limit: Self.patience) {
                        (try? await RuntimeLab.add(1, node)) != nil
                    }
                }
                let admin = try files(.admin, from: peers)
                var (outsider, crossing) = (lab.files(2), admin)
                (outsider.ca, crossing.ca) = (lab.directory.file("both.pem"), lab.directory.file("both.pem"))
                try [lab, peers].map { try String(contentsOfFile: $0.files(1).ca, encoding: .utf8) }.joined()
                    .write(toFile: outsider.ca, atomically: true, encoding: .utf8)
                for (endpoint, files, purpose) in [
                    (client(1), outsider, Purpose.peer), (client(1), outsider, .snapshot),
                    (client(1), outsider, .admin),
                    (peer(1), outsider, .peer), (peer(1), admin, .admin), (client(1), crossing, .admin),
                ] {
                    await #expect(throws: RPCStatus.self, "\(purpose) at \(endpoint)") {
                        try await connect(endpoint, files, purpose).close()
                    }
                }
                try await connect(peer(1), peers.files(2), .snapshot).close()
            }
        }
    }

    @Test("A node does not start with addresses or a certificate that do not fit its listeners")
    func misfits() async throws {
        let cases: [(PeerListener?, InitialMembers?, String)] = [
            (nil, nil, "set options.peerListener"), (listener(2), nil, "a certificate of this node"),
            (listener(1), [1: address(1), 2: client(2)], "node 2 names no listener"),
        ]
        for (listener, members, text) in cases {
            let error = await #expect(throws: RaftError.self) { try await node(1, listener, members: members) }
            #expect(error?.message.contains(text) == true)
        }
        #expect(!FileManager.default.fileExists(atPath: lab.data(1)))
    }

    /// - Parameter step: of the move in the manual; 0 before it.
    private func host(_ id: NodeID, step: Int, _ body: @escaping @Sendable (RaftHost<Counter>) async throws -> Void)
        async throws
    {
        var options = HostOptions()
        options.peerListener = step == 0 ? nil : listener(id)
        options.peerListener?.acceptsMembersOnBoth = step < 3
        options.acceptsUnlistedHosts = false
        let hosts = Dictionary([1, 2, id].map { ($0, step < 2 ? client($0) : address($0)) }) { $1 }
        try await withRaftHost(
            id: id, directory: lab.data(id), listen: client(id), tls: lab.files(id), hosts: hosts, options: options,
            logger: lab.logger, machine: { _ in Counter() }, body)
    }

    @Test("Hosts that are one step apart in the move keep their group")
    func hosts() async throws {
        for (own, other) in [(1, 0), (2, 1), (3, 2), (3, 3)] {
            try await host(1, step: own) { first in
                try await host(2, step: other) { _ in
                    if other == 0 { try await first.create("a", on: [1, 2], timeout: Self.patience) }
                    try await eventually("a write", limit: Self.patience) {
                        guard let total = try? await RuntimeLab.add(1, first.group("a")) else { return false }
                        #expect(total > other)
                        return true
                    }
                }
            }
        }
    }

    @Test("An administrator's client reaches the group that it names")
    func adminClient() async throws {
        let tls = try files(.admin, from: lab)
        #expect(throws: RaftError.self) { try AdminClient(endpoints: [], tls: tls) }
        try await host(1, step: 3) { first in
            try await host(2, step: 3) { _ in
                for name in ["a", "b"] { try await first.create(name, on: [1], timeout: Self.patience) }
            }
            let admin = try await withAdminClient(endpoints: [client(1)], inGroup: "b", tls: tls) { admin in
                let status = try await admin.status(of: client(1), timeout: Self.patience)
                #expect(try status.cluster == first.group("b").status.cluster)
                #expect(try status.cluster != first.group("a").status.cluster)
                return admin
            }
            #expect(admin.router.isClosed)
        }
    }

    @Test("A host refuses one that is not listed, and an observer's change in a group")
    func guards() async throws {
        try await host(1, step: 3) { first in
            try await host(2, step: 3) { _ in try await first.create("a", on: [1], timeout: Self.patience) }
            try await host(3, step: 3) { _ in
                try await eventually("the refusal", limit: Self.patience) {
                    lab.warnings.withLock { $0.contains { $0.contains("host 3 is not listed") } }
                }
            }
            #expect(first.status.addresses == [address(2)])
            let connection = try await connect(client(1), files(.observer, from: lab), .admin)
            func call(_ method: RaftTransport.Method) async throws {
                let request = InGroupRequest(group: "a", method: UInt32(method.id), request: [])
                _ = try await connection.call(ClientMethods.inGroup, request.encoded(), timeout: Self.patience)
            }
            try await call(ClientMethods.status)
            for method in [ClientMethods.changeMembership, ClientMethods.readSnapshot] {
                #expect(await #expect(throws: RPCStatus.self) { try await call(method) }?.code == .permissionDenied)
            }
            await connection.close()
        }
    }
}
