import Testing

@testable import RaftServer

@Suite("The rules for ending leases")
struct LeaseRulesTests {
    private let leases: [(id: UInt64, milliseconds: UInt64)] = [(1, 10_000), (2, 20_000)]

    @Test("A lease ends once after its time and the possible clock drift have passed")
    func ends() {
        var rules = LeaseExpiryRules(maximumClockDrift: 100_000)
        rules.lead(3)
        #expect(rules.ending(leases, now: .seconds(100)) == [])
        #expect(rules.ending(leases, now: .milliseconds(110_999)) == [])
        #expect(rules.ending(leases, now: .milliseconds(111_000)) == [1])
        #expect(rules.ending(leases, now: .seconds(112)) == [])
        // The proposed end had no effect, so it is proposed again.
        #expect(rules.ending(leases, now: .seconds(116)) == [1])
        #expect(rules.ending([leases[1]], now: .seconds(122)) == [2])
    }

    @Test("A lease ends although no leader lasts for its time, and never before its time after a keep-alive")
    func movingLeadership() {
        var rules = LeaseExpiryRules(maximumClockDrift: 0)
        var ends: [UInt64: Int] = [:]
        // A term lasts 4 s. Lease 1 was last kept alive in term 1, which ends at 4 s, and lease 2 in term 3.
        for second in 0..<60 {
            let term = UInt64(second / 4 + 1)
            rules.clock.see(leaderOf: term, now: .seconds(second))
            rules.lead(term % 2 == 1 ? term : nil)
            for id in rules.ending(leases, now: .seconds(second), renewed: { $0 == 0 ? 1 : min(term, 3) }) {
                ends[id] = ends[id] ?? second
            }
        }
        #expect(ends == [1: 16, 2: 32])
    }

    @Test("A lease ends although each leader is a new process, and never early", arguments: [2, 10, 30])
    func restartingLeaders(termSeconds: Int) throws {
        let leases: [(id: UInt64, milliseconds: UInt64)] = [(1, 40_000), (2, 40_000)]
        var stored: [UInt64: UInt64] = [:]
        var rules = LeaseExpiryRules(maximumClockDrift: 0)
        let end = (0..<200).first { second in
            let (term, now) = (UInt64(second / termSeconds + 2), Duration.seconds(second))
            if second % termSeconds == 0 { rules = LeaseExpiryRules(maximumClockDrift: 0) }
            rules.lead(term)
            // Lease 2 is renewed in every term.
            let renewed = { (position: Int) in position == 0 ? 1 : term }
            let ending = rules.ending(leases, now: now, renewed: renewed, idle: { stored[leases[$0].id] ?? 0 })
            stored.merge(rules.checkpoint(leases, now: now, renewed: renewed)) { $1 }
            return ending == [1]
        }
        #expect((40...80).contains(try #require(end)) && stored[2] == nil)
    }

    @Test("Checkpoints become rare in a long term, and with many leases")
    func pace() {
        var (few, many) = (CheckpointPace(), CheckpointPace())
        #expect((0..<3600).count { few.isDue(now: .seconds($0), leaseCount: 1) } < 40)
        #expect((0..<250).filter { many.isDue(now: .seconds($0), leaseCount: 100_000) } == [100, 200])
    }

    @Test("Time without a leader does not count against a lease")
    func withoutLeader() {
        var clock = LeadershipClock()
        for (second, term) in [(0, 1), (1, 2), (3, 2), (4, nil), (100, 3), (101, 3)] as [(Int, UInt64?)] {
            clock.see(leaderOf: term, now: .seconds(second))
        }
        #expect([0, 1, 2, 3].map { clock.idleTime(after: $0) } == [.seconds(3), .seconds(3), .seconds(1), .zero])
    }

    @Test("Leases are checked page by page, and one that has ended is forgotten wherever it was")
    func pages() {
        func page(_ ids: UInt64...) -> [(id: UInt64, milliseconds: UInt64)] { ids.map { ($0, 10_000) } }
        var rules = LeaseExpiryRules(maximumClockDrift: 0)
        rules.lead(3)
        #expect(rules.ending(page(1, 2), hasMore: true, now: .seconds(100)) == [])
        #expect(rules.nextID == 3)
        #expect(rules.ending(page(3, 4, 6), now: .seconds(100)) == [])
        #expect(rules.keepAlive(5, milliseconds: 10_000, in: 3, now: .seconds(100)) == .kept)
        #expect(rules.ending(page(2), hasMore: true, now: .seconds(110)) == [2])
        #expect(rules.ending(page(4), now: .seconds(110)) == [4])
        // New leases with the ids of ended ones get their full time.
        #expect(rules.ending(page(1, 3, 5, 6), now: .seconds(111)) == [])
    }

    @Test("Keeping a lease alive restarts its full time, unless its end was already proposed")
    func keptAlive() {
        var rules = LeaseExpiryRules(maximumClockDrift: 0)
        rules.lead(3)
        _ = rules.ending(leases, now: .seconds(100))
        #expect(rules.keepAlive(1, milliseconds: 10_000, in: 3, now: .seconds(109)) == .kept)
        #expect(rules.ending(leases, now: .seconds(118)) == [])
        #expect(rules.ending(leases, now: .seconds(119)) == [1])
        #expect(rules.keepAlive(1, milliseconds: 10_000, in: 3, now: .seconds(119)) == .ending)
        #expect(rules.keepAlive(2, milliseconds: 20_000, in: 2, now: .seconds(119)) == .notLeading)
    }

    @Test("The time that is left counts down, without the possible drift, and nobody but the leader knows it")
    func left() {
        var rules = LeaseExpiryRules(maximumClockDrift: 100_000)
        #expect(rules.left(1, milliseconds: 10_000, in: 3, now: .seconds(100)) == nil)
        rules.lead(3)
        #expect(rules.left(1, milliseconds: 10_000, in: 3, now: .seconds(100)) == 10_000)
        _ = rules.ending(leases, now: .seconds(100))
        #expect(rules.left(1, milliseconds: 10_000, in: 3, now: .milliseconds(100_500)) == 10_000)
        #expect(rules.left(1, milliseconds: 10_000, in: 3, now: .seconds(105)) == 6000)
        #expect(rules.left(1, milliseconds: 10_000, in: 3, now: .seconds(120)) == 0)
        #expect(rules.left(1, milliseconds: 10_000, in: 2, now: .seconds(105)) == nil)
    }

    @Test("Only a leader ends leases, and a new leader restarts the full time of each")
    func newLeader() {
        var rules = LeaseExpiryRules(maximumClockDrift: 0)
        #expect(rules.ending(leases, now: .seconds(1000)) == [])
        #expect(rules.keepAlive(1, milliseconds: 10_000, in: 3, now: .seconds(1000)) == .notLeading)
        rules.lead(3)
        _ = rules.ending(leases, now: .seconds(1000))
        rules.lead(nil)
        #expect(rules.ending(leases, now: .seconds(2000)) == [])
        rules.lead(5)
        #expect(rules.ending(leases, now: .seconds(3000)) == [])
        #expect(rules.ending(leases, now: .milliseconds(3_009_999)) == [])
        #expect(rules.ending(leases, now: .seconds(3010)) == [1])
    }
}
