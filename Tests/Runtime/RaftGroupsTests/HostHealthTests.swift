import Logging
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

    @Test("A host that was paused is not ready before it has applied what it has missed")
    func paused() throws {
        let host = lab.world.host(3)
        try lab.pass(seconds: 25)
        try #require(host.host?.status.lack == nil)
        host.hangReplicas(nanoseconds: 60_000_000_000)
        lab.world.scheduler.pause(try #require(host.lifetime), nanoseconds: 30_000_000_000)
        try lab.pass(seconds: 10)
        for name in names { try lab.write(name, at: 1) }
        try lab.pass(seconds: 25)
        #expect(host.host?.status.lack?.contains("catching up") == true)
        try lab.pass(seconds: 40)
        #expect(host.host?.status.lack == nil)
    }

    @Test("Sound hosts stay ready while groups are created and deleted")
    func churn() throws {
        // A full log makes leaders send snapshots, and a replica that needs one is not ready.
        let lab = try HostLab(starting: [1, 2, 3], maximumLogBytes: 4 << 20)
        for name in names { try lab.create(name, on: 1, 2, 3) }
        try lab.pass(seconds: 25)
        let first = try #require(lab.world.host(1).host)
        for number in 1...60 {
            let timeout = Duration.seconds(20)
            first.create(
                "c\(number)", on: [1, 2, 3], within: timeout,
                HostCall { _ in
                    first.delete("c\(number)", force: false, within: timeout, HostCall { _ in })
                })
            try lab.world.run(for: .milliseconds(170))
            for status in lab.world.hosts.compactMap(\.host?.status) {
                try #require(status.lack == nil && status.stalledGroups.isEmpty, "\(status.lack ?? "stalled")")
            }
        }
    }

    @Test("A host that has lost a learner is not ready")
    func lostLearner() throws {
        try lab.create("a", on: 1)
        try lab.kill(3)
        let request = MembershipRequest.add(3, address: lab.world.addresses[3] ?? "", promotedWhenReady: false)
        try lab.node("a", on: 1).membership.perform(request, timeout: nil) { _ in }
        try lab.start(3)
        try lab.pass(seconds: 30)
        #expect(lab.world.host(3).host?.status.lack == "in group a, it has no replica")
    }

    @Test("A retired host gets no replica")
    func retired() throws {
        try lab.start(4)
        try lab.call(at: 4) { $0.retire(host: 4, within: $1, $2) }
        try lab.pass(seconds: 2)
        for change in [{ try lab.create("a", on: 1, 2, 4) }, { try lab.move("g1", from: 3, to: 4) }] {
            #expect(#expect(throws: RaftError.self, performing: change)?.message.contains("is retired") == true)
        }
    }

    @Test("A damaged host that waits to rejoin does not hold up the recovery that it waits for")
    func damaged() throws {
        try lab.kill(2, 3)
        let (world, lifetime) = (lab.world, ProcessLifetime(node: 3))
        let loop = SimulatedLoop(
            scheduler: world.scheduler, lifetime: lifetime, clock: NodeClock(scheduler: world.scheduler, offset: 0),
            latency: 1_000...20_000, seed: 1)
        var template = world.template
        template.id = 3
        let waiting = DamagedHost(
            GroupLayout(groupCount: 1, replicaCount: 3), template: template, hosts: world.addresses,
            network: HostWires.Station(lifetime, loop, world.wires), on: loop, reason: "its vote is damaged",
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        ) {}
        waiting.start()
        try lab.pass(seconds: 5)
        try #require(world.host(1).host?.status.unreachableHosts.contains(3) == false)
        try lab.recover("g1", on: 1)
        #expect(try lab.write("g1", at: 1) == 1)
        waiting.stop {}
        try lab.pass(seconds: 1)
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
