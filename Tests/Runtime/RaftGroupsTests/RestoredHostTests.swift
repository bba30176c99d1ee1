import Raft
import RaftStorage
import TestSupport
import Testing

@testable import RaftCampaigns
@testable import RaftGroups
@testable import RaftSimulation

@Suite("Restored hosts put no empty group in the place of a restored one", .heavy)
struct RestoredHostTests {
    @Test("A majority creates a saved group only once all hosts answer", arguments: [1, 2] as [NodeID])
    func silentHost(caller: NodeID) throws {
        let lab = try HostLab(starting: [1, 2, 3, 4])
        lab.world.host(1).host?.context.memory[isSaved: "a"] = true
        #expect(throws: RaftError.self) { try lab.call(at: caller) { $0.create("a", on: [1], within: $1, $2) } }
        #expect(lab.places(of: "a") == [])
        try lab.start(5)
        try lab.create("a", on: 1)
    }

    private func restore(_ id: NodeID, _ generation: HostGeneration, in lab: HostLab) throws {
        lab.world.host(id).start()
        let host = try #require(lab.world.host(id).host)
        host.context.memory.generation = generation
        host.context.publishGeneration()
    }

    @Test("An empty host does not join a restored copy that calls it")
    func copy() throws {
        let lab = try HostLab(starting: [])
        for host in lab.world.hosts.prefix(3) { host.strangers = [4, 5] }
        try restore(4, HostGeneration(id: 1 << 48), in: lab)
        try lab.start(1, 2, 3)
        try lab.pass(seconds: 5)
        #expect(lab.world.hosts.compactMap(\.host?.generation.id) == [0, 0, 0, 1 << 48])
    }

    private static let drill = HostGeneration(id: 1 << 48 | 0xD11_1D11)

    @Test("An empty host without a list joins a drill only if it is told to", arguments: [false, true])
    func joining(joinsDrill: Bool) throws {
        let lab = try HostLab(starting: [])
        lab.world.host(1).strangers = [2, 3, 4, 5]
        try lab.start(1)
        let empty = try #require(lab.world.host(1).host)
        empty.context.connections.joinsDrill = joinsDrill
        empty.context.publishGeneration()
        try restore(4, Self.drill, in: lab)
        try lab.pass(seconds: 5)
        #expect(empty.generation.isDrill == joinsDrill)
    }

    @Test("An empty host that is to join a drill stays apart from hosts that were never restored")
    func awaiting() throws {
        let lab = try HostLab(starting: [1])
        let empty = try #require(lab.world.host(1).host)
        empty.context.connections.joinsDrill = true
        empty.context.publishGeneration()
        try lab.start(2)
        try lab.pass(seconds: 5)
        let production = try #require(lab.world.host(2).host)
        #expect(production.context.connections.peers[1]?.beat == nil)
        #expect(empty.context.connections.peers[2]?.beat == nil)
        #expect(production.generation.id == 0)
    }

    @Test("A drill calls and announces the addresses of its restore, whatever its settings say")
    func addresses() throws {
        let lab = try HostLab(starting: [1])
        let hosts = try ClusterConfiguration(voters: [
            .init(id: 1, address: "drill:1"), .init(id: 2, address: "drill:2"),
        ])
        lab.world.host(1).host?.log.keep(notes: HostMemory.notes(restoring: Self.drill, saved: [], on: hosts)) { _ in }
        try lab.pass(seconds: 1)
        try lab.kill(1)
        try lab.start(1)
        let host = try #require(lab.world.host(1).host)
        #expect(host.context.connections.beat.address == "drill:1")
        #expect(host.status.addresses == ["drill:2"])
        #expect(host.status.knownHosts == [1, 2])
    }

    @Test("A later attempt to replace the same hosts supersedes the earlier ones, and a drill none")
    func attempts() {
        let first = HostGeneration(id: 3 << 48, superseded: [7])
        let second = HostGeneration(
            id: 2 << 48, attempt: 2, superseded: [7])
        #expect(second.supersedes(first, named: [9]) && !first.supersedes(second, named: [9]))
        #expect(!HostGeneration(id: 4 << 48).supersedes(first, named: [9]))
    }

    @Test("Hosts that were replaced after a backup have the identity that it names")
    func identity() throws {
        let lab = try HostLab(starting: [1, 2, 3, 4, 5])
        try lab.create("a", on: 1, 2, 3)
        try lab.pass(seconds: 3)
        let lineage = Locked<[UInt64]>([])
        try lab.call(at: 1) { host, _, call in
            host.loop.post(
                Block {
                    lineage.withLock { $0 = host.backupSurvey.lineage }
                    call.end(.success(()))
                })
        }
        let named = try #require(lineage.withLock { $0.first })
        for host in lab.world.hosts {
            try lab.kill(host.id)
            host.loseDisk()
            try lab.start(host.id)
        }
        #expect(lab.world.hosts.map { $0.host?.clusterGeneration.id } == Array(repeating: named, count: 5))
    }

    @Test("Restored hosts begin with one id and the latest time, and only with the directories that they have met")
    func firstMeeting() throws {
        func pending(at time: UInt64) -> HostGeneration {
            var generation = HostGeneration(id: 1 << 48, superseded: [7])
            generation.time = time
            generation.isPending = true
            return generation
        }
        func outcome(for id: NodeID, _ hosts: [NodeID: FirstMeeting.Host]) -> HostGeneration? {
            hosts[id].flatMap { FirstMeeting(own: $0.generation, listed: [1, 2], present: hosts).outcome }
        }
        var hosts = [NodeID(1): FirstMeeting.Host(disk: 11, generation: pending(at: 5000))]
        #expect(outcome(for: 1, hosts) == nil)
        hosts[2] = .init(disk: 12, generation: pending(at: 3000))
        let first = try #require(outcome(for: 1, hosts))
        #expect(first.time == 5000 && !first.isPending && outcome(for: 2, hosts) == first)
        hosts[1] = .init(disk: 11, generation: first)
        #expect(outcome(for: 2, hosts) == first)
        hosts[2] = .init(disk: 22, generation: pending(at: 4000))
        #expect(outcome(for: 2, hosts) == nil)
        hosts[1] = .init(disk: 21, generation: pending(at: 6000))
        let second = try #require(outcome(for: 2, hosts))
        #expect(second.supersedes(first, named: [11]) && !first.supersedes(second, named: [21]))
    }

    @Test("A restored host without replicas begins no new service with hosts that were left empty")
    func bootstrap() throws {
        let lab = try HostLab(starting: [])
        lab.world.settings.layout = GroupLayout(groupCount: 2, replicaCount: 1, bootstraps: true)
        try lab.start(1)
        let first = try #require(lab.world.host(1).host)
        first.context.memory.generation = HostGeneration(id: 1 << 48)
        first.context.publishGeneration()
        try lab.start(2, 3, 4, 5)
        try lab.pass(seconds: 40)
        #expect(lab.world.hosts.map(\.groups.count) == [0, 0, 0, 0, 0])
        #expect(first.status.problem?.contains("no host has 2 of") == true)
    }
}
