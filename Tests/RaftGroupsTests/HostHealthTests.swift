import Raft
import RaftGroups
import TestSupport
import Testing

@testable import RaftCampaigns
@testable import RaftSimulation

@Suite("Hosts that answer but cannot lead", .heavy)
struct HostHealthTests {
    private let lab: HostLab
    private let names = (1...6).map { "g\($0)" }

    init() throws {
        lab = try HostLab(starting: [1, 2, 3])
        for name in names { try lab.create(name, on: 1, 2, 3) }
    }

    private func expectNoElection() throws {
        func terms() throws -> [Term] { try names.map { try lab.node($0, on: 1).status.currentTerm } }
        let before = try terms()
        try lab.pass(seconds: 70)
        #expect(try terms() == before)
    }

    @Test("A host whose disk hangs says so, and hands over also its idle groups")
    func hungDisk() throws {
        try lab.pass(seconds: 10)
        lab.world.host(3).hangDisk(nanoseconds: 1_000_000_000_000)
        _ = try? lab.write("g1", at: 1)
        try lab.pass(seconds: 20)
        let status = try #require(lab.world.host(3).host?.status)
        #expect(status.problem != nil && status.leaderCount == 0)
        try expectNoElection()
    }

    @Test("A group whose leader applies nothing gets another leader, and keeps it")
    func hungMachine() throws {
        try lab.pass(seconds: 10)
        let leader = try #require(try lab.node("g1", on: 1).status.leader?.id)
        let other: NodeID = leader == 1 ? 2 : 1
        lab.world.host(leader).applyLoops[0].hang(nanoseconds: 1_000_000_000_000)
        _ = try? lab.write("g1", at: other)
        try lab.pass(seconds: 20)
        #expect(lab.world.host(leader).host?.status.stalledGroups == ["g1"])
        try expectNoElection()
        #expect(try lab.write("g1", at: other) == 2)
    }

    @Test("A host that cannot call says so, and gets no leadership")
    func oneWay() throws {
        try lab.kill(3)
        lab.world.wires.mute = [3]
        try lab.start(3)
        try lab.pass(seconds: 15)
        #expect(lab.world.host(3).host?.status.problem != nil)
        #expect(lab.world.host(1).host?.status.problem == nil)
        try expectNoElection()
    }

    @Test("A drain wins over a group's preference, which counts again afterwards")
    func drain() throws {
        let leader = try #require(try lab.node("g1", on: 1).status.leader?.id)
        try lab.node("g1", on: leader).membership.perform(.prefer(3, .preferred), timeout: nil) { _ in }
        try lab.pass(seconds: 1)
        try lab.call(at: 3) { $0.drain(true, within: $1, $2) }
        try lab.pass(seconds: 10)
        try expectNoElection()
        try lab.call(at: 3) { $0.drain(false, within: $1, $2) }
        try lab.pass(seconds: 70)
        #expect(try lab.node("g1", on: 3).status.role == .leader)
    }
}
