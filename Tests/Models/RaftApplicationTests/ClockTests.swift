import RaftSimulation
import TestSupport
import Testing

@testable import RaftApplication

@Suite("The clocks of a quorum", .heavy)
struct ClockTests {
    private func time(_ seconds: Int) -> LeaderTime { LeaderTime(sinceEpoch: .seconds(seconds)) }
    private func voters(_ ids: NodeID...) throws -> VoterQuorum {
        VoterQuorum(try ClusterConfiguration(voters: ids.map { .init(id: $0, address: "n:\($0)") }))
    }

    @Test(
        "The time is the latest that a quorum of clocks has reached",
        arguments: [
            ([9000, 100, 100], 100), ([100, 9000, 100], 100), ([1, 100, 100], 100), ([9000, 9000, 100], 9000),
            ([101, 100, 100], 101), ([9000, 100], 100), ([100, 9000], 100), ([9000], nil),
            // The fourth does not vote.
            ([9000, 100, 100, 9000], 100),
        ] as [([Int], Int?)])
    func agreement(readings: [Int], expected: Int?) throws {
        var clocks = MemberClocks(of: 1)
        for (id, reading) in zip(UInt64(2)..., readings.dropFirst()) {
            clocks.note(time(reading), of: NodeID(id), now: .zero)
        }
        #expect(clocks.agreed(by: try voters(1, 2, 3), own: time(readings[0]), now: .zero) == expected.map(time))
    }

    @Test("The last reading of a silent member confirms no jump, and a member of 0.3.0 does not stop the time")
    func silence() throws {
        var clocks = MemberClocks(of: 1)
        clocks.note(time(9000), of: 2, now: .zero)
        clocks.note(time(160), of: 3, now: .seconds(60))
        #expect(clocks.agreed(by: try voters(1, 2, 3), own: time(9060), now: .seconds(60)) == time(160))
        #expect(
            clocks.skews(from: time(160), own: time(9060), now: .seconds(60)).map(\.skew) == [.seconds(8900), .zero])
        clocks.note(nil, of: 3, now: .seconds(60))
        #expect(clocks.agreed(by: try voters(1, 3), own: time(500), now: .seconds(60)) == time(500))
    }

    @Test("The first command after a long stop has the right time")
    func longStop() throws {
        let cluster = try TestCluster { Reminders() }
        try cluster.write(.cancel(""))
        for node in [1, 2, 3] as [NodeID] { try cluster.crash(node) }
        try cluster.skipTime(by: .seconds(86_400))
        let restartedAt = cluster.now
        cluster.heal()
        try cluster.write(.cancel(""))
        #expect(try cluster.query { $0.times[1] } >= restartedAt)
    }

    @Test("While the time is ahead of the clocks, a timer fires although no leader lasts as long as its delay")
    func changingLeaders() throws {
        let cluster = try TestCluster { Reminders() }
        try cluster.write(.cancel(""))
        try cluster.skipTime(by: .seconds(-86_400))
        try cluster.write(.set("a", after: .seconds(6)))
        for _ in 1...5 {
            try cluster.restart(cluster.leader())
            _ = try cluster.leader()
            try cluster.advance(by: .seconds(2))
        }
        #expect(try cluster.query { $0.fired } == ["a"])
    }
}
