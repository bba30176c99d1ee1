import RaftSimulation
import TestSupport
import Testing

@testable import RaftApplication

@Suite("Time and timers", .heavy)
struct TimerTests {
    @Test("A timer fires once on every member, not early, also after a failover")
    func failover() throws {
        let cluster = try TestCluster { Reminders() }
        try cluster.write(.set("a", after: .seconds(10)))
        try cluster.crash(cluster.leader())
        try cluster.advance(by: .seconds(9))
        #expect(try cluster.query { $0.fired } == [])
        try cluster.advance(by: .milliseconds(1100))
        #expect(try cluster.query { $0.fired } == ["a"])
        cluster.heal()
        #expect(try cluster.queryEverywhere { $0.fired } == [["a"], ["a"], ["a"]])
    }

    @Test(
        "Timers fire by their times, then as they were set; moved and cancelled ones do not; all of that is in a snapshot"
    )
    func order() throws {
        let cluster = try TestCluster { Reminders() }
        for (text, seconds) in [("late", 9000), ("moved", 5000), ("gone", 6000), ("early", 7000), ("moved", 8000)] {
            try cluster.write(.set(text, after: .seconds(seconds)))
        }
        // Enough for snapshots that replace these entries.
        for _ in 1...40 { try cluster.write(.cancel("gone")) }
        for node in 1...3 as ClosedRange<UInt64> { try cluster.restart(NodeID(node)) }
        try cluster.skipTime(by: .seconds(6500))
        #expect(try cluster.query { $0.fired } == [])
        try cluster.skipTime(by: .seconds(86_400))
        #expect(try cluster.queryEverywhere { $0.fired }.allSatisfy { $0 == ["early", "moved", "late"] })
    }

    @Test("More timers than one entry fires all fire, and one that sets itself again cannot hold an entry", .exhaustive)
    func many() throws {
        let cluster = try TestCluster { Reminders() }
        try cluster.write(.setMany(2100))
        try cluster.advance(by: .seconds(6))
        #expect(try cluster.query { $0.fired } == (0..<2100).map { "\($0)" })
        #expect(Set(cluster.effects.map(\.id)).count == 2100)
        try cluster.write(.spin(50))
        try cluster.write(.cancel("spin"))
        try cluster.advance(by: .seconds(1))
        #expect(try cluster.query { $0.fired.count } < 2110)
    }

    @Test("The time does not follow a wall clock that steps back, and timers keep working")
    func stepBack() throws {
        let cluster = try TestCluster { Reminders() }
        try cluster.write(.cancel("a"))
        try cluster.skipTime(by: .seconds(-86_400))
        try cluster.restart(cluster.leader())
        try cluster.write(.set("a", after: .seconds(5)))
        try cluster.advance(by: .milliseconds(4900))
        #expect(try cluster.query { $0.fired } == [])
        try cluster.advance(by: .milliseconds(400))
        #expect(try cluster.query { $0.fired == ["a"] && $0.times == $0.times.sorted() })
    }

    @Test("A clock that is ahead of the wall clock lets it catch up")
    func clock() {
        var clock = LeaderClock()
        func seconds(_ wall: Int, at now: Int) -> Duration {
            clock.time(atLeast: LeaderTime(sinceEpoch: .seconds(wall)), now: .seconds(now)).sinceEpoch
        }
        #expect(seconds(1000, at: 0) == .seconds(1000))
        #expect(seconds(1090, at: 100) == .seconds(1099))
        #expect(seconds(2990, at: 2000) == .seconds(2990))
    }

    @Test("A delay of any length is accepted")
    func extremes() throws {
        let cluster = try TestCluster(nodeCount: 1) { Reminders() }
        try cluster.write(.set("never", after: .seconds(Int64.max)))
        try cluster.write(.set("now", after: .seconds(Int64.min)))
        try cluster.advance(by: .seconds(3))
        #expect(try cluster.query { $0.fired } == ["now"])
        let longest = Duration(attoseconds: .max)
        #expect(LeaderTime(sinceEpoch: .seconds(1)) + longest == LeaderTime(nanoseconds: .max))
        #expect(LeaderTime(nanoseconds: 0) - Duration(attoseconds: .min) == LeaderTime(nanoseconds: .max))
    }

    @Test("A timer that sets itself for a past time again and again does not keep a later one from firing")
    func past() throws {
        func fired(in version: ClusterVersion) throws -> [String] {
            var replica = LoneReplica(Reminders(), version: version)
            try replica.apply(.spin(100))
            try replica.apply(.set("other", after: .seconds(1)))
            replica.time += .seconds(2)
            for _ in 1...3 { try replica.upkeep() }
            return replica.machine.application.fired
        }
        #expect(try fired(in: .five) == ["spin", "other", "spin", "spin"])
        // Older entries replay as they were applied.
        #expect(try fired(in: .four) == ["spin", "spin", "spin"])
    }
}
