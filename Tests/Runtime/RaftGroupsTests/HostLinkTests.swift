import Raft
import TestSupport
import Testing

@testable import RaftCampaigns
@testable import RaftGroups
@testable import RaftSimulation

@Suite("Hosts with long or broken links", .heavy)
struct HostLinkTests {
    private let lab: HostLab
    private let names = (1...6).map { "g\($0)" }
    private var statuses: [HostStatus] { lab.world.hosts.compactMap(\.host?.status) }
    private var leaderCounts: [Int] { statuses.map(\.leaderCount) }
    private var readiness: [Bool] { statuses.map { $0.lack == nil } }

    init() throws {
        lab = try HostLab(starting: [])
        lab.world.wires.maximumDelay = 1_000_000
        lab.world.settings.restsIdleGroups = true
        for host in lab.world.hosts { host.strangers = Set([4, 5]).subtracting([host.id]) }
    }

    private func start() throws {
        try lab.start(1, 2, 3)
        for name in names { try lab.create(name, on: 3, 2, 1) }
        try lab.pass(seconds: 25)
    }

    private func placeThirdHostFarAway() {
        lab.world.wires.distances = [[1, 2]: 5_000_000, [1, 3]: 30_000_000, [2, 3]: 40_000_000]
    }

    private func expectNoElection(during body: () throws -> Void) throws {
        func terms() throws -> [Term] { try names.map { try lab.node($0, on: 1).status.currentTerm } }
        let before = try terms()
        try body()
        #expect(try terms() == before)
    }

    @Test("The hosts near a quorum share the leaders, unless they are drained")
    func farHost() throws {
        placeThirdHostFarAway()
        try start()
        #expect(leaderCounts == [3, 3, 0])
        try expectNoElection {
            try lab.kill(3)
            try lab.start(3)
            try lab.pass(seconds: 30)
        }
        try lab.call(at: 1) { $0.drain(true, within: $1, $2) }
        try lab.pass(seconds: 5)
        #expect(leaderCounts == [0, 6, 0])
        try lab.call(at: 2) { $0.drain(true, within: $1, $2) }
        try lab.pass(seconds: 10)
        #expect(leaderCounts == [0, 0, 6])
    }

    @Test("Links count before distances")
    func farHostReachesAll() throws {
        placeThirdHostFarAway()
        try start()
        lab.world.wires.cuts = [[1, 2]]
        try lab.pass(seconds: 20)
        #expect(leaderCounts == [0, 0, 6])
    }

    @Test("A zone for leaders counts before both, and the host behind the link finds a detour")
    func leaderZone() throws {
        placeThirdHostFarAway()
        lab.world.zones = [3: 3]
        lab.world.settings.leaderZones = ["zone-3"]
        try start()
        lab.world.wires.cuts = [[2, 3]]
        try expectNoElection { try lab.pass(seconds: 20) }
        #expect(leaderCounts == [0, 0, 6])
        let detour = Locked<NodeID?>(nil)
        lab.world.host(2).host?.redirect(from: "g1") { found in detour.withLock { $0 = found.detour } }
        try lab.pass(seconds: 1)
        #expect(detour.withLock { $0 } == 1)
    }

    @Test(
        "Leaders leave a broken link, whose ends are not ready, until it has worked for long", arguments: [false, true])
    func brokenLink(isOneWay: Bool) throws {
        let wires = lab.world.wires
        func breakForAWhile() throws {
            if isOneWay { wires.block(from: 2, to: 3) } else { wires.cuts = [[2, 3]] }
            try lab.pass(seconds: 20)
            #expect(leaderCounts == [6, 0, 0])
            #expect(readiness == [true, false, false])
            wires.cuts = []
            wires.blocked = [:]
            try lab.pass(seconds: 20)
            #expect(readiness == [true, true, true])
        }
        try start()
        try breakForAWhile()
        try expectNoElection(during: breakForAWhile)
        try lab.pass(seconds: 55)
        #expect(leaderCounts == [2, 2, 2])
    }

    @Test("Round trips that grow under load move no leader")
    func load() throws {
        try start()
        #expect(leaderCounts == [2, 2, 2])
        placeThirdHostFarAway()
        lab.world.wires.maximumDelay = 40_000_000
        try expectNoElection { try lab.pass(seconds: 60) }
    }

    @Test("Leaders come to rest although every round trip is noise")
    func noise() throws {
        lab.world.wires.maximumDelay = 40_000_000
        try start()
        try lab.pass(seconds: 30)
        try expectNoElection { try lab.pass(seconds: 90) }
    }

    @Test("An empty successor is not ready before every group has its voters again, and the others stay ready")
    func emptySuccessor() throws {
        lab.world.settings.layout = GroupLayout(groupCount: 4, replicaCount: 3, bootstraps: true)
        lab.world.settings.replacesHostsAfter = .seconds(30)
        try lab.start(1, 2, 3)
        try lab.pass(seconds: 20)
        try lab.kill(1)
        lab.world.host(4).start()
        for _ in 1...15 {
            try lab.pass(seconds: 1)
            try #require(readiness == [true, true, false])
        }
        for _ in 1...600 where readiness.last == false { try lab.world.run(for: .milliseconds(200)) }
        let voters = lab.world.host(4).groups.map { $0.group.node.status.configuration?.voters }
        #expect(readiness.last == true)
        #expect(voters == Array(repeating: [2, 3, 4], count: 4))
    }

    /// With one group, a fourth host gets no replica as long as the others run.
    private func startOneGroup() throws {
        lab.world.settings.layout = GroupLayout(groupCount: 1, replicaCount: 3, bootstraps: true)
        lab.world.settings.replacesHostsAfter = .seconds(600)
        try lab.start(1, 2, 3)
        try lab.pass(seconds: 20)
    }

    @Test("An empty successor is never ready on the word of beats from before a voter's end", arguments: [false, true])
    func immediateSuccessor(losesPower: Bool) throws {
        try startOneGroup()
        // The end of the leader would hide the fault, because its group then has none.
        let leader = try #require(try lab.node("actors-0-of-1", on: 1).status.leader?.id)
        lab.world.host(leader == 1 ? 2 : 1).crash(losingPower: losesPower)
        lab.world.host(4).start()
        for _ in 1...150 {
            try lab.world.run(for: .milliseconds(100))
            try #require(readiness.last == false)
        }
    }

    @Test("An empty host that was ready is unready for as long as a voter is down")
    func spareHost() throws {
        try startOneGroup()
        try lab.start(4)
        try #require(readiness == [true, true, true, true] && lab.world.host(4).groups.isEmpty)
        try lab.kill(1)
        #expect(readiness == [true, true, false])
        try lab.start(1)
        try lab.pass(seconds: 3)
        #expect(readiness == [true, true, true, true])
    }

    @Test("An empty host that cannot call a voter is ready while the others reach that voter")
    func spareHostBehindBrokenLink() throws {
        try startOneGroup()
        let leader = try #require(try lab.node("actors-0-of-1", on: 1).status.leader?.id)
        let follower: NodeID = leader == 1 ? 2 : 1
        lab.world.wires.cuts = [[follower, 4]]
        try lab.start(4)
        try lab.pass(seconds: 10)
        #expect(readiness.last == true)
        try lab.kill(follower)
        #expect(readiness.last == false)
    }
}
