import Raft
import RaftTransport
import Testing

@testable import RaftClient
@testable import RaftRouting

@Suite("Linearizable reads at the nearest node", .timeLimit(.minutes(20)))
struct NearReadsTests {
    /// The distances are in microseconds.
    private func survey(_ directory: inout EndpointDirectory, leader: Int, other: Int) -> String? {
        directory.leads("a")
        _ = directory.survey(
            [("a", .open(roundTrip: .microseconds(leader))), ("b", .open(roundTrip: .microseconds(other)))], now: .zero)
        return directory.nearReads.endpoint(now: .zero)
    }

    @Test(
        "Reads leave the leader only if it is far away and another node is much nearer",
        arguments: [(10_000, 300, true), (2000, 100, false), (60_000, 30_000, false), (300, 60_000, false)])
    func distances(leader: Int, other: Int, isNear: Bool) {
        var directory = EndpointDirectory(endpoints: ["a", "b"])
        #expect(survey(&directory, leader: leader, other: other) == (isNear ? "b" : nil))
    }

    @Test("A near leader that becomes busy keeps the reads")
    func busy() {
        var directory = EndpointDirectory(endpoints: ["a", "b"])
        #expect(survey(&directory, leader: 200, other: 200) == nil)
        #expect(survey(&directory, leader: 30_000, other: 200) == nil)
    }

    @Test("A node that keeps failing is avoided for longer each time, and reads that fail together count once")
    func pauses() {
        var reads = NearReads()
        reads.choose("b", at: .milliseconds(1), leaderAt: .milliseconds(60))
        var now = Duration.zero
        for seconds in [2, 4, 8, 16, 32, 64, 128, 256, 300, 300] {
            for _ in 0..<3 { reads.failed(at: "b", now: now) }
            now += .seconds(seconds)
            #expect(reads.endpoint(now: now - .milliseconds(1)) == nil && reads.endpoint(now: now) == "b")
        }
        reads.failed(at: "b", now: now + .seconds(300))
        #expect(reads.endpoint(now: now + .seconds(302)) == "b")
    }

    @Test("A client reads at its near node, and at the distant leader while that node cannot serve")
    func client() async throws {
        let cluster = FakeCluster()
        let router = cluster.client(["a", "b"]).router
        for (endpoint, distance) in [("a", 60), ("b", 1)] {
            cluster.measure(endpoint, .milliseconds(distance))
            cluster.node(endpoint) { _, _, _ in [] }
            _ = try await router.pool.channel(to: endpoint, purpose: .client, within: .seconds(5))
        }
        router.directory.withLock { $0.leads("a") }
        _ = router.survey(.client)
        func asked(_ method: Method, isRead: Bool = true) async throws -> [String] {
            let count = cluster.asked.count
            try await router.call(method, [], isRead: isRead, nil) { _ in }
            return Array(cluster.asked.dropFirst(count))
        }
        for method in [ClientMethods.get, ClientMethods.txn, ClientMethods.ask] {
            #expect(try await asked(method) == ["b"])
        }
        #expect(try await asked(ClientMethods.txn, isRead: false) == ["a"])
        #expect(try await asked(ClientMethods.keepLease) == ["a"])

        cluster.node("b") { _, _, _ throws(RPCStatus) in throw .notLeader(1, at: "a") }
        #expect(try await asked(ClientMethods.get) == ["b", "a"])
        #expect(try await asked(ClientMethods.get) == ["a"])
        cluster.node("b") { _, _, _ in [] }
        cluster.pass(.seconds(2))
        #expect(try await asked(ClientMethods.get) == ["b"])

        cluster.node("b") { _, _, _ throws(RPCStatus) in throw RPCStatus(.unimplemented, "no such query") }
        #expect(try await asked(ClientMethods.ask) == ["b", "a"])
        await router.close()
    }
}
