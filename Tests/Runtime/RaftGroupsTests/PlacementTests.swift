import Raft
import TestSupport
import Testing

@testable import RaftCampaigns
@testable import RaftGroups
@testable import RaftSimulation

@Suite("Hosts that place the groups of actors", .heavy)
struct PlacementTests {
    private let lab: HostLab
    private let names = GroupLayout(groupCount: 4, replicaCount: 3).names
    private var places: [[NodeID]] { names.map(lab.places) }

    init() throws {
        lab = try HostLab(starting: [])
        lab.world.settings.layout = GroupLayout(groupCount: 4, replicaCount: 3, bootstraps: true)
        lab.world.settings.replacesHostsAfter = .seconds(30)
        for host in lab.world.hosts { host.strangers = Set([4, 5]).subtracting([host.id]) }
    }

    private func wait(until isDone: () -> Bool) throws {
        for _ in 1...150 where !isDone() { try lab.pass(seconds: 1) }
        try #require(isDone(), "\(lab.world.replicaLines)")
    }

    private func hasLearner() -> Bool {
        names.contains { (try? lab.node($0, on: 2))?.status.configuration?.learners == [4] }
    }

    private func awaitLeaders() throws { try lab.call(at: 2) { $0.awaitLayout(within: $1, $2) } }

    @Test("Groups begin once all hosts answer, spread to a new host, and leave a lost one with their data")
    func life() throws {
        try lab.start(1, 2)
        #expect(places == [[], [], [], []])
        try lab.start(3)
        try awaitLeaders()
        for name in names { try lab.write(name, at: 1) }
        try lab.start(4)
        try wait { lab.world.hosts.map(\.groups.count) == [3, 3, 3, 3, 0] }
        try lab.kill(1)
        try lab.pass(seconds: 15)
        #expect(lab.world.hosts.map(\.groups.count) == [0, 3, 3, 3, 0])
        try wait { names.allSatisfy { (try? lab.node($0, on: 2))?.status.configuration?.voters == [2, 3, 4] } }
        for name in names { #expect(try lab.write(name, at: 2) == 2) }
    }

    @Test("A founder that has lost its disk creates nothing, and gets its replicas back")
    func lostDisk() throws {
        try lab.start(1, 2, 3)
        try awaitLeaders()
        for name in names { try lab.write(name, at: 1) }
        lab.world.host(1).loseDisk()
        try lab.kill(2, 3)
        try lab.start(1)
        #expect(places == [[], [], [], []])
        try lab.start(2, 3)
        try wait { names.allSatisfy { [.follower, .leader].contains((try? lab.node($0, on: 1))?.status.role) } }
        for name in names { #expect(try lab.write(name, at: 2) == 2) }
    }

    @Test("Hosts that are emptied in turn, each as soon as the last is ready, lose nothing", arguments: [false, true])
    func emptiedInTurn(restartsMidway: Bool) throws {
        try lab.start(1, 2, 3)
        try awaitLeaders()
        for name in names { try lab.write(name, at: 1) }
        for id in [3, 2, 1] as [NodeID] {
            let host = lab.world.host(id)
            host.loseDisk()
            host.start()
            var restarts = restartsMidway
            for _ in 1...20_000 where host.host.map({ $0.status.lack != nil }) ?? true {
                try lab.world.run(for: .milliseconds(10))
                guard restarts, host.groups.count == 2 else { continue }
                restarts = false
                try lab.kill(id)
                host.start()
            }
            for name in names {
                let status = try lab.node(name, on: id).status
                #expect(status.configuration?.isVoter(id) == true && status.configuration?.isJoint == false)
            }
        }
        for name in names { #expect(try lab.write(name, at: 2) == 2) }
    }

    private var voters: [[NodeID]] { names.map { (try? lab.node($0, on: 2))?.status.configuration?.voters ?? [] } }

    private func votes(_ id: NodeID) -> Bool { lab.world.host(id).host.map { $0.status.lack == nil } ?? false }

    @Test("A host that returns on its earlier disk gets its replicas again")
    func earlierDisk() throws {
        try lab.start(1, 2, 3)
        try awaitLeaders()
        try lab.world.host(3).withoutDisk {
            try lab.start(3)
            try wait { votes(3) }
            for name in names { try lab.write(name, at: 1) }
        }
        try lab.start(3)
        try wait { votes(3) }
        try lab.kill(1)
        for name in names { #expect(try lab.write(name, at: 3) == 2) }
    }

    @Test("Sound hosts stay ready while replicas move to a new host and back")
    func readyDuringMoves() throws {
        try lab.start(1, 2, 3)
        try wait { [1, 2, 3].allSatisfy(votes) }
        func watch(until counts: [Int]) throws {
            for _ in 1...1500 where lab.world.hosts.map(\.groups.count) != counts {
                try lab.world.run(for: .milliseconds(100))
                let lacks = lab.world.hosts.prefix(3).compactMap(\.host?.status.lack)
                try #require(lacks.isEmpty, "\(lacks)")
            }
            try #require(lab.world.hosts.map(\.groups.count) == counts)
        }
        lab.world.host(4).start()
        try watch(until: [3, 3, 3, 3, 0])
        try lab.call(at: 4) { $0.retire(host: 4, within: $1, $2) }
        try watch(until: [4, 4, 4, 0, 0])
    }

    @Test("A spare replaces the only host of a zone that writes need")
    func copies() throws {
        lab.world.zones = [1: 0, 2: 0, 3: 1, 4: 1]
        try lab.start(1, 2, 3)
        try awaitLeaders()
        try lab.call(at: 3) { $0.drain(true, within: $1, $2) }
        try lab.pass(seconds: 10)
        for name in names {
            let leader = try #require(try lab.node(name, on: 1).status.leader?.id)
            try lab.call(at: leader) { host, timeout, call in
                host.group(name)?.node.membership.perform(.durableZones(2), timeout: timeout) { call.end($0) }
            }
        }
        try lab.kill(3)
        try lab.start(4)
        try wait { voters.allSatisfy { $0 == [1, 2, 4] } }
    }

    @Test("A fourth voter counts as trouble, and is removed")
    func surplus() throws {
        try lab.start(1, 2, 3, 4)
        try wait { lab.world.hosts.map(\.groups.count) == [3, 3, 3, 3, 0] }
        let name = try #require(names.first { !lab.places(of: $0).contains(4) })
        try lab.move(name, from: 4, to: 4)
        func trouble() -> [String] { lab.world.hosts.compactMap { $0.host?.status.misplaced[name] } }
        try wait { trouble() == ["it has 4 voters, and replicaCount is 3"] }
        try wait { lab.places(of: name).count == 3 && trouble().isEmpty }
    }

    @Test("A host whose disk hangs is replaced, and leaves the planning to the others")
    func hungPlanner() throws {
        try lab.start(1, 2, 3)
        try awaitLeaders()
        lab.world.host(1).hangDisk(nanoseconds: 10_000_000_000_000)
        for name in names { _ = try? lab.write(name, at: 2) }
        try lab.start(4)
        try wait { voters.allSatisfy { $0 == [2, 3, 4] } }
        try lab.kill(3)
        try lab.start(5)
        try wait { voters.allSatisfy { $0 == [2, 4, 5] } }
    }

    @Test("A move to a host without room is given up, and does not hold up a repair")
    func smallDisk() throws {
        lab.world.template.snapshotPolicy = SnapshotPolicy(entryCount: 2, logBytes: nil)
        lab.world.template.maximumKeptEntries = 0
        try lab.start(1, 2, 3)
        try awaitLeaders()
        for name in names + names + names { try lab.write(name, at: 1) }
        let small = lab.world.host(4)
        small.isExcused = true
        small.start()
        small.fileSystem.limitCapacity(small.fileSystem.byteCount)
        try wait(until: hasLearner)
        try lab.kill(3)
        try lab.start(5)
        try wait { voters.allSatisfy { $0 == [1, 2, 5] } }
    }

    @Test("A replica that stays stopped is built again, and its data is set aside")
    func stoppedReplica() throws {
        try lab.start(1, 2, 3)
        try awaitLeaders()
        let (host, name) = (lab.world.host(3), names[0])
        (host.isExcused, host.failingGroups) = (true, [name])
        _ = try? lab.write(name, at: 1)
        try wait { (try? lab.node(name, on: 3))?.status.stopReason != nil && !votes(3) }
        host.failingGroups = []
        try wait { votes(3) }
        #expect(try lab.write(name, at: 3) == 2)
        #expect(try host.host?.listAside().count == 1)
    }

    @Test("A retired host loses its replicas, gets none after a restart, and is forgotten once it has stopped")
    func retirement() throws {
        try lab.start(1, 2, 3, 4)
        try awaitLeaders()
        try lab.call(at: 1) { $0.retire(host: 1, within: $1, $2) }
        try wait { lab.world.hosts.map(\.groups.count) == [0, 4, 4, 4, 0] }
        try lab.kill(1)
        try lab.start(1)
        try lab.pass(seconds: 20)
        #expect(lab.world.host(1).groups.isEmpty)
        try lab.kill(1)
        try wait { lab.world.host(2).host?.knownHosts == [3, 4] }
    }

    @Test("A host that was retired while it was down gets no replica when it returns")
    func retiredWhileDown() throws {
        try lab.start(1, 2, 3, 4)
        try wait { lab.world.hosts.map(\.groups.count) == [3, 3, 3, 3, 0] }
        try lab.kill(4)
        for id in [1, 2, 3] as [NodeID] { try lab.call(at: id) { $0.retire(host: 4, within: $1, $2) } }
        try wait { voters.allSatisfy { $0 == [1, 2, 3] } }
        try lab.kill(1, 2, 3)
        try lab.start(1, 2, 3, 4)
        try lab.pass(seconds: 30)
        #expect(voters.allSatisfy { $0 == [1, 2, 3] } && lab.world.host(4).host?.status.isRetired == true)
    }

    @Test("An emptied host is not ready after the moves to it were given up")
    func givenUp() throws {
        lab.world.template.snapshotPolicy = SnapshotPolicy(entryCount: 2, logBytes: nil)
        (lab.world.template.maximumKeptEntries, lab.world.settings.replacesHostsAfter) = (0, nil)
        try lab.start(1, 2, 3)
        try awaitLeaders()
        for name in names + names + names { try lab.write(name, at: 1) }
        let small = lab.world.host(3)
        small.loseDisk()
        small.isExcused = true
        small.start()
        small.fileSystem.limitCapacity(small.fileSystem.byteCount)
        for _ in 1...90 {
            try lab.pass(seconds: 1)
            try #require(!votes(3))
        }
    }

    @Test("A founder that lists only itself and has lost its disk rejoins the service that has grown from it")
    func grownFromOne() throws {
        lab.world.host(1).strangers = [2, 3, 4, 5]
        try lab.start(1)
        try wait { places.allSatisfy { $0 == [1] } }
        for name in names { try lab.write(name, at: 1) }
        try lab.start(2, 3)
        try wait { names.allSatisfy { (try? lab.node($0, on: 2))?.status.configuration?.voters == [1, 2, 3] } }
        try lab.pass(seconds: 1)
        lab.world.host(1).loseDisk()
        try lab.pass(seconds: 5)
        try lab.start(1)
        try wait { names.allSatisfy { [.follower, .leader].contains((try? lab.node($0, on: 1))?.status.role) } }
        for name in names { #expect(try lab.write(name, at: 1) == 2) }
    }

    @Test("A host that is lost while a replica moves to it leaves the group, and can be forgotten")
    func lostTarget() throws {
        try lab.start(1, 2, 3)
        try awaitLeaders()
        lab.world.host(4).start()
        for _ in 1...30_000 where !hasLearner() { try lab.world.run(for: .milliseconds(1)) }
        try lab.kill(4)
        try #require(hasLearner())
        try wait { !hasLearner() }
        try lab.call(at: 2) { $0.forget(host: 4, within: $1, $2) }
    }

    @Test("A learner that has lost its disk leaves its group, also if no move leads to its host")
    func emptiedLearner() throws {
        try lab.start(1, 2, 3)
        try awaitLeaders()
        lab.world.host(4).start()
        for _ in 1...30_000 where !hasLearner() { try lab.world.run(for: .milliseconds(1)) }
        lab.world.host(4).loseDisk()
        try lab.pass(seconds: 1)
        try lab.kill(1)
        try #require(hasLearner())
        lab.world.host(4).start()
        try lab.call(at: 4) { $0.drain(true, within: $1, $2) }
        try lab.start(1)
        try wait { !hasLearner() }
    }

    @Test("The two lowest hosts do not replace each other again and again while the link between them is broken")
    func brokenLink() throws {
        func replicas() -> [[Incarnation]] { lab.world.hosts.map { $0.groups.map(\.group.incarnation) } }
        lab.world.settings.replacesHostsAfter = .seconds(5)
        try lab.start(1, 2, 3, 4)
        try wait { lab.world.hosts.map(\.groups.count) == [3, 3, 3, 3, 0] }
        lab.world.wires.cuts = [[1, 2]]
        try lab.pass(seconds: 45)
        let settled = replicas()
        try lab.pass(seconds: 20)
        #expect(replicas() == settled)
    }

    @Test("New groups begin with the version of the service that all hosts run, and rise with the last host")
    func firstVersion() throws {
        lab.world.template.applicationVersion = 1
        try lab.start(3)
        lab.world.template.applicationVersion = 2
        try lab.start(1, 2)
        try awaitLeaders()
        try wait { places.allSatisfy { $0 == [1, 2, 3] } }
        for name in names { #expect(try lab.node(name, on: 1).status.applicationVersion == 1) }
        try lab.kill(3)
        try lab.start(3)
        try wait { names.allSatisfy { (try? lab.node($0, on: 1).status.applicationVersion) == 2 } }
    }

    @Test("An added host gets replicas although it lists only one that does not plan the moves")
    func unknownToPlanner() throws {
        try lab.start(1, 2, 3)
        try awaitLeaders()
        lab.world.host(4).strangers = [1, 2, 5]
        try lab.start(4)
        try wait { lab.world.hosts.map(\.groups.count) == [3, 3, 3, 3, 0] }
    }

    @Test("No group of the service can be deleted, and no other one created")
    func fixedGroups() throws {
        try lab.start(1, 2, 3)
        try awaitLeaders()
        #expect(throws: RaftError.self) { try lab.create("other", on: 1, 2, 3) }
        #expect(throws: RaftError.self) { try lab.call(at: 1) { $0.delete(names[0], force: true, within: $1, $2) } }
        #expect(lab.world.hosts.map(\.groups.count) == [4, 4, 4, 0, 0])
    }

    @Test("Empty hosts of which none may create the groups report a problem")
    func noFounder() throws {
        lab.world.settings.layout = GroupLayout(groupCount: 4, replicaCount: 3)
        try lab.start(1, 2, 3)
        try wait { lab.world.host(1).host?.status.problem?.contains("restore a backup") == true }
    }

    @Test("A group that has lost all its replicas is reported, and not created again", arguments: [1, 3] as [NodeID])
    func lostGroup(host: NodeID) throws {
        lab.world.settings.layout = GroupLayout(groupCount: 4, replicaCount: 1, bootstraps: true)
        try lab.start(1, 2, 3)
        try lab.pass(seconds: 5)
        let lost = lab.world.host(host).groups.map(\.name)
        lab.world.host(host).loseDisk()
        try lab.start(host)
        try wait { lab.world.host(1).host?.status.problem?.contains("no host has \(lost.count) of") == true }
        #expect(lost.flatMap(lab.places) == [])
    }

    @Test("A founder that crashes completes the groups after its restart", arguments: [0, 2, 5, 10, 20])
    func interrupted(milliseconds: Int) throws {
        for host in lab.world.hosts.prefix(3) { host.start() }
        for _ in 1...5000 where lab.world.host(1).host?.context.memory.isFounding != true {
            try lab.world.run(for: .milliseconds(1))
        }
        try lab.world.run(for: .milliseconds(milliseconds))
        lab.world.host(1).crash(losingPower: true)
        try lab.start(1)
        try wait { places.allSatisfy { $0 == [1, 2, 3] } }
        try awaitLeaders()
    }

    @Test("A host with another group count gets no replica, and says why")
    func otherCount() throws {
        try lab.start(1, 2, 3)
        lab.world.settings.layout = GroupLayout(groupCount: 2, replicaCount: 3, bootstraps: true)
        try lab.start(4)
        try lab.pass(seconds: 12)
        #expect(lab.world.hosts.map(\.groups.count) == [4, 4, 4, 0, 0])
        #expect(lab.world.host(4).host?.status.problem?.contains("groupCount of 4") == true)
    }
}
