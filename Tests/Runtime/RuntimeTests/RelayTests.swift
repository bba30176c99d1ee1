import Foundation
import NIOPosix
import TestSupport
import Testing

@testable import RaftActors
@testable import RaftRouting

private struct Guestbook: ReplicatedActor {
    static let kind = "guestbook"
    static let messages: [any ActorMessage<Self>.Type] = [Sign.self]
    static let queries: [any ActorQuery<Self>.Type] = [Guests.self]
    var guests: [String] = []
}

private struct Sign: ActorMessage {
    static let name = "sign"

    func apply(to book: inout Guestbook, in context: inout Guestbook.Context) {
        book.guests.append(context.caller ?? "host")
    }
}

private struct Guests: ActorQuery {
    static let name = "guests"
    func answer(from book: Guestbook) -> [String] { book.guests }
}

/// Each host has one group.
private enum Scattered: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Guestbook.self]
    static let groupCount = 3
    static let replicaCount = 1
    static func allows(_ call: ActorCall) -> Bool { !call.id.hasPrefix("closed") }
}

/// Each host has a replica of the only group.
private enum Copied: ActorService {
    static let actors = Scattered.actors
    static let groupCount = 1
    static func allows(_ call: ActorCall) -> Bool { Scattered.allows(call) }
}

/// Connects to one host only, like a client behind a firewall.
private struct LocalConnector: Connector {
    let address: String
    let base: TLSConnector

    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) async throws(RPCStatus)
        -> any RaftRouting.Channel
    {
        guard endpoint == address else { throw RPCStatus(.unavailable, "no route", wasSent: false) }
        return try await base.connect(to: endpoint, purpose: purpose, timeout: timeout)
    }
}

@Suite("Calls across a broken link between hosts", .loopbackRange, .serialized, .timeLimit(.minutes(20)))
struct RelayTests {
    private let patience = Duration.seconds(200)
    private let lab: RuntimeLab
    private let ip = "127.23.\(Int.random(in: 0...255)).\(Int.random(in: 1...254))"
    private var ann: TLSFiles { lab.files(9) }

    init() throws {
        lab = try RuntimeLab(nodes: 1...3)
        try lab.authority.issue(Principal(cluster: "test", role: .client, name: "ann"))
            .write(certificate: ann.certificate, key: ann.key)
    }

    private func address(_ id: NodeID) -> String { "\(ip):2301\(id)" }

    /// Hosts 2 and 3 have a wrong address for each other, and host 3 is to lead.
    private func host<Service>(
        _ service: Service.Type, _ id: NodeID, _ body: @escaping @Sendable (ActorHost<Service>) async throws -> Void
    ) async throws {
        var options = HostOptions()
        options.configuration.zone = "zone-\(id)"
        if service.replicaCount > 1 { options.configuration.leaderZones = ["zone-3"] }
        let hosts: [NodeID: String] = [1: address(1), 2: address(id == 3 ? 9 : 2), 3: address(id == 2 ? 9 : 3)]
        try await withActorHost(
            service, id: id, directory: lab.data(id), listen: address(id), tls: lab.files(id), hosts: hosts,
            bootstrap: true, options: options, logger: lab.logger, body)
    }

    private func run<Service: ActorService>(
        _: Service.Type, _ body: @escaping @Sendable (ActorHost<Service>) async throws -> Void
    ) async throws {
        try await host(Service.self, 1) { _ in
            try await host(Service.self, 2) { second in
                try await host(Service.self, 3) { third in
                    try await eventually("a leader on host 3", limit: patience) { third.status.leaderCount == 1 }
                    try await body(second)
                }
            }
        }
    }

    private func makeClient<Service>(of host: ActorHost<Service>) throws -> ClusterClient<ActorGroup<Service>> {
        let base = TLSConnector(tls: try TLSContext(ann), group: MultiThreadedEventLoopGroup.singleton)
        let connector = LocalConnector(address: address(host.id), base: base)
        var options = RaftClientOptions()
        options.timeout = patience
        return ClusterClient<ActorGroup<Service>> { [options] in
            CallRouter(endpoints: [connector.address], connector: connector, options: options, on: ClientRuntime())
        }
    }

    private func callEachGroup<Service>(through host: ActorHost<Service>) async throws {
        let client = try makeClient(of: host)
        for (index, name) in try GroupLayout(of: Service.self).names.enumerated() {
            let ids = (1...99).flatMap { ["open\($0)", "closed\($0)"] }
                .filter { Service.groupIndex(of: Guestbook.kind, $0) == index }
            let open = try #require(ids.first { $0.hasPrefix("open") })
            let closed = try #require(ids.first { $0.hasPrefix("closed") })

            let book = client.group(name).actor(Guestbook.self, open)
            try await book.send(Sign())
            try await withThrowingDiscardingTaskGroup { tasks in
                for _ in 1...20 { tasks.addTask { try await book.send(Sign()) } }
            }
            #expect(try await book.query(Guests()) == Array(repeating: "raft://test/client/ann", count: 21))

            let refusal = await #expect(throws: RaftClientError.self) {
                try await client.group(name).actor(Guestbook.self, closed).send(Sign())
            }
            #expect(refusal?.message.contains("ann may not") == true)
            try await host.actor(Guestbook.self, closed).send(Sign(), timeout: patience)
            #expect(try await host.actor(Guestbook.self, closed).query(Guests(), timeout: patience) == ["host"])
        }
        await client.close()
    }

    @Test("A host without a replica serves its client and its program, each with its own rights")
    func withoutReplica() async throws { try await run(Scattered.self) { try await callEachGroup(through: $0) } }

    @Test("So does a host whose replica hears no leader")
    func withReplica() async throws { try await run(Copied.self) { try await callEachGroup(through: $0) } }

    @Test("The leader refuses a revoked client whose host relays for it, and has not heard of the revocation")
    func revokedWithoutReplica() async throws { try await expectRefusalOfRevoked(Scattered.self) }

    @Test("So it does if that host has a replica")
    func revokedWithReplica() async throws { try await expectRefusalOfRevoked(Copied.self) }

    private func expectRefusalOfRevoked<Service: ActorService>(_: Service.Type) async throws {
        // Members pass on lists, but not this file.
        var serials = RevokedSerials()
        serials.insert([try CertificateInfo.inspect(ann.certificate).serial], of: lab.authority.keyHash)
        for id: NodeID in [1, 3] {
            try Data(serials.encoded).write(to: URL(fileURLWithPath: lab.data(id) + ".revoked"))
        }
        try await run(Service.self) { host in
            let client = try makeClient(of: host)
            var admittedCount = 0
            for (index, name) in try GroupLayout(of: Service.self).names.enumerated() {
                let ids = (1...99).map { "open\($0)" }
                let id = try #require(ids.first { Service.groupIndex(of: Guestbook.kind, $0) == index })
                do {
                    try await client.group(name).actor(Guestbook.self, id).send(Sign())
                    admittedCount += 1
                } catch {
                    #expect("\(error)".contains("client/ann is revoked"))
                    #expect(try await host.actor(Guestbook.self, id).query(Guests(), timeout: patience) == [])
                }
            }
            // The status is a sample, which may not show yet that the host leads its own group.
            let ledCount = Service.replicaCount == 1 ? 1 : host.status.leaderCount
            #expect(admittedCount <= ledCount, "only a group that this host leads may admit the client")
            await client.close()
        }
    }

    @Test("A call is relayed at most twice, and goes on at its host only if it has not arrived")
    func rules() {
        #expect(RelayRules(host: 1, relayCount: 1).step(leader: 2, cutOff: []) == .relay(to: 2))
        let last = RelayRules(host: 1, relayCount: 2)
        #expect(last.step(leader: 2, cutOff: [2]) == .serve)
        #expect(last.failure(RPCStatus(.unimplemented, "a host of 0.5.0"), at: 2) == nil)
        #expect(last.failure(RPCStatus(.unavailable, "reset"), at: 2)?.detail?.outcome == .unknown)
    }
}
