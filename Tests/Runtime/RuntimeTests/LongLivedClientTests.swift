import Foundation
import TestSupport
import Testing

@testable import RaftActors
@testable import RaftRouting

private struct Totals: Query {
    struct Answer: Codable, Equatable { var total: Int }
    func answer(from counter: Counter) -> Answer { Answer(total: counter.total) }
}

/// `Totals` in the next release.
private struct WiderTotals: Query {
    struct Answer: Codable, Equatable { var total, doubled: Int }
    static var queryName: String { Totals.queryName }
    func answer(from counter: Counter) -> Answer { Answer(total: counter.total, doubled: 2 * counter.total) }
}

@Suite("A client that outlives nodes and releases", .loopbackRange, .live, .timeLimit(.minutes(20)))
struct LongLivedClientTests {
    private static let patience = Duration.seconds(200)
    private let lab: RuntimeLab
    /// No other test listens on this network, and outgoing connections take none of its ports.
    private let ip = "127.139.\(Int.random(in: 0...255)).\(Int.random(in: 1...250))"

    init() throws { lab = try RuntimeLab(nodes: 1...4) }

    private func address(_ id: NodeID) -> String { "\(ip):700\(id)" }
    private func founders(_ ids: NodeID...) -> InitialMembers { InitialMembers(ids.map { ($0, address($0)) }) }

    private func files(_ role: Role) throws -> TLSFiles {
        let (certificate, key) = (lab.directory.file("\(role).pem"), lab.directory.file("\(role)-key.pem"))
        try lab.authority.issue(Principal(cluster: "test", role: role, name: "app"))
            .write(certificate: certificate, key: key)
        return TLSFiles(certificate: certificate, key: key, ca: lab.directory.file("ca.pem"))
    }

    /// It has only the address of node 1.
    private func client() throws -> ClusterClient<Counter> {
        var options = RaftClientOptions()
        options.timeout = Self.patience
        return try ClusterClient(endpoints: [address(1)], tls: files(.client), options: options)
    }

    private func learned(_ ids: NodeID..., by client: ClusterClient<Counter>) async throws {
        try await eventually("the client knows \(ids)", limit: Self.patience) {
            client.client.members?.learned.addresses == ids.map(address)
        }
    }

    private func start<Machine>(
        _ id: NodeID, _ members: InitialMembers, _ options: NodeOptions<Machine>,
        machine: @escaping @Sendable () -> sending Machine
    ) -> Task<Void, any Error> {
        Task {
            try await withRaftNode(
                id: id, directory: lab.data(id), machine: machine(), listen: address(id), tls: lab.files(id),
                members: members, options: options, configure: RuntimeLab.quick, logger: lab.logger
            ) { _ in try await Task.sleep(for: .seconds(1000)) }
        }
    }

    private func start(_ id: NodeID, _ members: InitialMembers, isNextRelease: Bool = false) -> Task<Void, any Error> {
        var options = NodeOptions<Counter>()
        options.clients.allowCommands()
        if isNextRelease { options.clients.allow(WiderTotals.self) } else { options.clients.allow(Totals.self) }
        return start(id, members, options) { Counter() }
    }

    private func stop(_ nodes: Task<Void, any Error>...) async {
        for node in nodes { node.cancel() }
        for node in nodes { _ = await node.result }
    }

    @Test("Calls and a first wait go on while the only endpoint is down, and never to the witness")
    func endpointIsDown() async throws {
        let members = founders(1, 2, 3)
        let (first, second) = (start(1, members), start(2, members))
        let witness = start(3, members, NodeOptions()) { WitnessMachine() }
        let client = try client()
        #expect(try await client.write(.init(amount: 1)) == 1)
        try await learned(1, 2, by: client)
        await stop(first)
        #expect(try await client.write(.init(amount: 1)) == 2)
        #expect(try await client.query(Totals()).total == 2)
        #expect(try await client.until(Totals(), within: Self.patience) { _ in true }.value.total == 2)
        await client.close()
        await stop(second, witness)
    }

    @Test("Reads go on while the only endpoint listens, but is closed to clients")
    func endpointIsClosed() async throws {
        let members = founders(1, 2, 3)
        let (second, third) = (start(2, members), start(3, members))
        var options = NodeOptions<Counter>()
        options.clients.allow(Totals.self)
        let client = try client()
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: Counter(), listen: address(1), tls: lab.files(1), members: members,
            options: options, configure: RuntimeLab.quick, logger: lab.logger
        ) { node in
            #expect(try await client.query(Totals(), .local).total == 0)
            try await learned(1, 2, 3, by: client)
            node.gate.hold(because: "it replays its log")
            #expect(try await client.query(Totals(), .local).total == 0)
        }
        await client.close()
        await stop(second, third)
    }

    @Test("Reads go on when a node of another cluster has taken the address of the only endpoint")
    func endpointIsForeign() async throws {
        let members = founders(1, 2, 3)
        let (first, second, third) = (start(1, members), start(2, members), start(3, members))
        let client = try client()
        #expect(try await client.query(Totals(), .local).total == 0)
        try await learned(1, 2, 3, by: client)
        await stop(first)
        let (answer, outage) = try await RuntimeLab().run(1, listen: address(1), members: founders(1)) { _ in
            let answer = try await client.query(Totals(), .local)
            await stop(third)
            let outage = await #expect(throws: RaftClientError.self) {
                try await client.query(Totals(), timeout: .seconds(10))
            }
            return (answer, outage)
        }
        #expect(answer.total == 0 && outage?.code == .unavailable)
        await client.close()
        await stop(second)
    }

    @Test("An idle client and its stream follow the cluster to other machines")
    func move() async throws {
        let (old, new) = (start(1, founders(1)), start(2, .join))
        let client = try client()
        var changes = client.changes(of: Totals()).makeAsyncIterator()
        #expect(try await changes.next()?.value.total == 0)
        try await withAdminClient(endpoints: [address(1), address(2)], tls: files(.admin)) { admin in
            try await admin.addMember(2, at: address(2), waiting: true, timeout: Self.patience)
            try await learned(1, 2, by: client)
            try await eventually("the move", limit: Self.patience) {
                try? await admin.changeMembership(.replaceVoters([2], keepingOthers: false), forced: true)
                return (try? await admin.status(of: address(2)))?.role == "leader"
            }
        }
        await stop(old)
        #expect(try await client.write(.init(amount: 5)) == 5)
        #expect(try await changes.next()?.value.total == 5)
        try await learned(2, by: client)
        await client.close()
        await stop(new)
    }

    @Test("An idle client still learns the members after its only endpoint has restarted")
    func idleThroughRestart() async throws {
        var first = start(1, founders(1))
        let second = start(2, .join)
        let client = try client()
        try await client.write(.init(amount: 1))
        try await learned(1, by: client)
        await stop(first)
        first = start(1, .mustHaveData)
        try await withAdminClient(endpoints: [address(1)], tls: files(.admin)) { admin in
            try await admin.addMember(2, at: address(2), waiting: true, timeout: Self.patience)
        }
        try await learned(1, 2, by: client)
        await client.close()
        await stop(first, second)
    }

    @Test("The client of a group goes on at other hosts while its only one is down")
    func hosts() async throws {
        var rules = ClientRules<Counter>()
        rules.allowCommands()
        let isCreated = Locked(false)
        let hosts = [1, 2, 3 as NodeID].map { [rules] id in
            Task {
                try await withRaftHost(
                    id: id, directory: lab.data(id), listen: address(id), tls: lab.files(id),
                    hosts: [1: address(1), 2: address(2), 3: address(3)], clients: rules, logger: lab.logger,
                    machine: { _ in Counter() },
                    { host in
                        if id == 1 {
                            try await host.create("a", on: [1, 2, 3], timeout: Self.patience)
                            isCreated.withLock { $0 = true }
                        }
                        try await Task.sleep(for: .seconds(1000))
                    })
            }
        }
        try await eventually("the group", limit: Self.patience) { isCreated.withLock { $0 } }
        let client = try client()
        #expect(try await client.group("a").write(.init(amount: 1)) == 1)
        try await learned(1, 2, 3, by: client)
        await client.group("a").close()
        await stop(hosts[0])
        #expect(try await client.group("a").write(.init(amount: 1)) == 2)
        await client.close()
        await stop(hosts[1], hosts[2])
    }

    @Test("A stream outlasts a release whose answer has another field, and repeats no answer")
    func answerGainsField() async throws {
        var node = start(1, founders(1))
        let client = try client()
        try await client.write(.init(amount: 1))
        let seen = Locked<[Int]>([])
        let watching = Task {
            for try await change in client.changes(of: Totals()) {
                seen.withLock { $0.append(change.value.total) }
                if change.value.total == 2 { return }
            }
        }
        try await eventually("the first answer", limit: Self.patience) { seen.withLock { !$0.isEmpty } }
        await stop(node)
        node = start(1, .mustHaveData, isNextRelease: true)
        let old = AskResponse(answer: try CodedValue.message(Totals.Answer(total: 1)), index: .zero)
        let request = AskRequest(
            name: Totals.queryName, query: try CodedValue.message(Totals()), consistency: .linearizable)
        #expect(try await client.change(of: request, after: old, until: nil).answer != old.answer)
        try await client.write(.init(amount: 1))
        try await watching.value
        #expect(seen.withLock { $0 } == [1, 2])
        await client.close()
        await stop(node)
    }

    @Test("A removed node ends the waits that it cannot meet any more")
    func removal() async throws {
        let leader = start(1, founders(1))
        try await lab.run(2, listen: address(2), members: .join) { node in
            try await withAdminClient(endpoints: [address(1)], tls: files(.admin)) { admin in
                try await admin.addMember(2, at: address(2), waiting: true, timeout: Self.patience)
                async let applied = #expect(throws: RaftError.self) { try await node.untilApplied(1_000_000) }
                async let state = #expect(throws: RaftError.self) { try await node.state.until { $0.total > 0 } }
                async let read = #expect(throws: RaftError.self) {
                    try await node.read(.atLeast(1_000_000)) { $0.total }
                }
                try await admin.changeMembership(.remove(2), timeout: Self.patience)
                let codes = await [applied?.code, state?.code, read?.code]
                #expect(codes == [.notLeader, .notLeader, .notLeader])
                try await node.until { $0.isRemoved }
            }
        }
        await stop(leader)
    }
}
