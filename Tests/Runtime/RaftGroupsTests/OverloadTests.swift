import TestSupport
import Testing

@testable import Raft
@testable import RaftCampaigns
@testable import RaftGroups
@testable import RaftSimulation

@Suite("The work of a host when many groups need a leader", .heavy)
struct OverloadTests {
    private func admitAll(_ queue: inout ElectionQueue, limit: Int, cutOff: Set<String> = []) -> [String] {
        var names: [String] = []
        while let name = queue.admit(limit: limit, isConnected: { !cutOff.contains($0) }) { names.append(name) }
        return names
    }

    @Test("Elections take turns, first those with callers, and none without a majority")
    func turns() {
        var queue = ElectionQueue(roundBeats: 10)
        for name in ["a", "b", "c", "d", "e"] { queue.note(.waiting, of: name) }
        queue.note(.needed, of: "d")
        #expect(admitAll(&queue, limit: 2, cutOff: ["a"]) == ["d", "b"])
        let begun = ["d", "f"].map { queue.beginRound(of: $0, limit: 2) }
        #expect(begun == [true, false])
        for name in ["d", "c"] { queue.note(nil, of: name) }
        #expect(admitAll(&queue, limit: 2) == ["e"])
        queue.resume()
        #expect(admitAll(&queue, limit: 9) == ["a"])
    }

    @Test("A group that wins no election campaigns ever more rarely, until somebody calls it")
    func backoff() {
        var queue = ElectionQueue(roundBeats: 10)
        while queue.beginRound(of: "a", limit: 1) {}
        var pauses: [Int] = []
        for _ in 1...6 {
            queue.note(.waiting, of: "a")
            pauses.append(0)
            while admitAll(&queue, limit: 1).isEmpty {
                queue.tick()
                pauses[pauses.count - 1] += 1
            }
            _ = queue.beginRound(of: "a", limit: 1)
        }
        #expect(pauses == [10, 20, 40, 80, 160, 160])
        for candidacy in [Candidacy.waiting, .needed] { queue.note(candidacy, of: "a") }
        #expect(admitAll(&queue, limit: 1) == ["a"])
    }

    @Test("Groups wake in batches, which grow while beats are answered in time and shrink otherwise")
    func batches() {
        var throttle = Throttle()
        #expect((1...5000).count { _ in throttle.admit(.waking, Block {}) != nil } == 512)
        let counts = [false, false, true, false].map { isCongested in
            throttle.tick(isCongested: isCongested, hasElections: false)
            return (1...5000).count { _ in throttle.next() != nil }
        }
        #expect(counts == [768, 1152, 32, 864])
    }

    @Test("A host that reaches no majority does not campaign, and its groups get leaders once it does")
    func minority() throws {
        let (lab, names) = (try HostLab(), (1...6).map { "g\($0)" })
        for name in names { try lab.create(name, on: 1, 2, 3) }
        try lab.kill(1, 2, 3)
        try lab.start(1)
        for _ in 1...20 {
            try lab.pass(seconds: 1)
            try #require(lab.world.host(1).groups.allSatisfy { $0.group.node.status.role == .follower })
        }
        #expect(try lab.node("g1", on: 1).status.noLeaderReason?.contains("too few voters") == true)
        try lab.start(2)
        try lab.pass(seconds: 2)
        for name in names { #expect(try lab.write(name, at: 1) == 1) }
    }

    @Test("An empty host is not ready before the others have had time to call it")
    func unreached() throws {
        let lab = try HostLab(starting: [1])
        try lab.pass(seconds: 40)
        #expect(lab.world.host(1).host?.status.lack == "it reaches too few other hosts")
        try lab.start(2, 3)
        #expect(lab.world.host(1).host?.status.lack != nil)
        try lab.pass(seconds: 25)
        #expect(lab.world.host(1).host.map { $0.status.lack == nil } == true)
    }

    @Test("The timers of a host follow its round trips, return slowly, and stay if an operator has set them")
    func timers() {
        var settings = Configuration(onHost: 1, cluster: "test")
        var timers = HostTimers(settings)
        func timeout(_ milliseconds: [Int], at seconds: Int) -> Duration {
            timers.note(roundTrips: milliseconds.map { .milliseconds($0) }, now: .seconds(seconds))
            return timers.timing.electionTimeout.lowerBound
        }
        #expect(timeout([60, 80], at: 1) == .milliseconds(1200))
        #expect(timeout([10, 400, 600], at: 2) > .seconds(4))
        #expect(timeout([60, 80], at: 20) > .seconds(4))
        #expect(timeout([60, 80], at: 40) == .milliseconds(1200))
        settings.electionTimeout = .seconds(1)...(.seconds(2))
        timers = HostTimers(settings)
        #expect(timeout([400, 600], at: 1) == .seconds(1))
    }

    @Test("Distant hosts lengthen the election timeouts of their groups")
    func distance() throws {
        let lab = try HostLab(starting: [])
        lab.world.wires.minimumDelay = 300_000_000
        try lab.start(1, 2, 3)
        try lab.pass(seconds: 20)
        let timeouts = lab.world.hosts.compactMap(\.host?.status.electionTimeout)
        #expect(timeouts.count == 3 && timeouts.allSatisfy { $0 > .milliseconds(1200) }, "\(timeouts)")
        try lab.create("a", on: 1, 2, 3)
        for id in [1, 2, 3] as [NodeID] {
            let node = try lab.node("a", on: id)
            #expect(node.handle.timing(node.settings).electionTimeout.lowerBound > .milliseconds(1200))
        }
    }
}
