import TestSupport
import Testing

@testable import Raft

@Suite("Extreme arguments", .live, .timeLimit(.minutes(20)))
struct ExtremeArgumentTests {
    private let longest = Duration(attoseconds: .max)
    private let shortest = Duration(attoseconds: .min)

    @Test("A duration is bounded by zero and a hundred years")
    func durations() {
        #expect(shortest.bounded == .zero)
        #expect(longest.bounded == .seconds(3_153_600_000))
        #expect(Duration.milliseconds(5).bounded == .milliseconds(5))
        #expect(longest.clampedSeconds == Int64.max)
        var random = RandomSource(seed: 1)
        let drawn = random.duration(in: shortest...longest)
        #expect(drawn < longest)
    }

    @Test("Bounded settings stay valid, and still derive their timers")
    func settings() throws {
        var settings = Configuration(id: 1)
        #expect(settings.bounded.derivesTiming)
        settings.heartbeatInterval = longest
        #expect(throws: RaftError.self) { try settings.validate() }
        settings.heartbeatInterval = longest / 16
        settings.electionTimeout = (longest / 4)...(longest / 2)
        settings.sessionTimeout = longest
        settings.maximumApplyBytes = .max
        try settings.validate()
        try settings.bounded.validate()
        #expect(settings.bounded.electionTimeout.upperBound == longest.bounded)
        #expect(settings.bounded.maximumApplyBytes < Int.max / 4)
    }

    @Test("A node serves calls with the longest timeout")
    func calls() async throws {
        let cluster = try await LocalCluster([1])
        #expect(try await cluster.propose(1) == 1)
        let node = try #require(cluster.nodes[1])
        _ = try await node.barrier(within: longest)
        _ = try await node.sessions.register(forwarding: .toLeader(), within: longest)
        await cluster.stop()
    }

    @Test("An index stops at zero however far it goes back")
    func index() { #expect(LogIndex(rawValue: 5).advanced(by: Int.min) == LogIndex.zero) }
}
