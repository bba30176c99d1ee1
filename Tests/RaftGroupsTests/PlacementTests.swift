import Raft
import TestSupport
import Testing

@testable import RaftCampaigns
@testable import RaftGroups
@testable import RaftSimulation

@Suite("Rules that place the groups of actors")
struct PlacementRulesTests {
    /// One letter for the zone of each host, or `-` for none.
    private func hosts(_ zones: String) -> [PlacementRules.Host] {
        zones.enumerated().map { .init(id: NodeID(UInt64($0 + 1)), zone: $1 == "-" ? nil : "\($1)") }
    }

    @Test(
        "Zones come before even loads, with no more moves than needed",
        arguments: [
            ("---", "----", [9, 9, 9, 9], 9), ("abc", "abca", [6, 12, 12, 6], 6), ("aab", "aabc", [6, 6, 12, 12], 12),
            ("-", "---", [12, 12, 12], 24), ("aabbcc", "aabbcc", [6, 6, 6, 6, 6, 6], 0),
        ])
    func spreading(first: String, later: String, loads: [Int], moveCount: Int) {
        var groups = PlacementRules(hosts: hosts(first), replicaCount: 3).founders(ofGroups: 12)
        var count = 0
        let rules = PlacementRules(hosts: hosts(later), replicaCount: 3)
        while count < 100, let step = rules.next(groups.map { .init(voters: $0) }) {
            groups[step.group] = groups[step.group].filter { $0 != step.source } + [step.target]
            count += 1
        }
        #expect(hosts(later).map { host in groups.count { $0.contains(host.id) } } == loads)
        #expect(count == moveCount)
    }

    @Test("Every group has a replica where leaders should be")
    func leaderZones() {
        let rules = PlacementRules(hosts: hosts("abcd"), replicaCount: 3, leaderZones: ["d"])
        #expect(rules.founders(ofGroups: 8).allSatisfy { $0.contains(4) })
    }

    @Test("Nothing moves to an unfit host, nor in a group with an unfit voter", arguments: [0, 3])
    func unfit(position: Int) {
        var all = hosts("----")
        all[position].condition = .unfit
        let groups = [PlacementRules.Group](repeating: .init(voters: [1, 2, 3]), count: 4)
        #expect(PlacementRules(hosts: all, replicaCount: 3).next(groups) == nil)
    }
}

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

    @Test("New groups have the service's version from their first entry, and wait with a host that lacks it")
    func firstVersion() throws {
        try lab.start(3)
        lab.world.template.applicationVersion = 2
        try lab.start(1, 2)
        try awaitLeaders()
        try lab.pass(seconds: 15)
        #expect(places.allSatisfy { $0 == [1, 2] })
        for name in names { #expect(try lab.node(name, on: 1).status.applicationVersion == 2) }
        try lab.kill(3)
        try lab.start(3)
        try wait { places.allSatisfy { $0 == [1, 2, 3] } }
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
        for _ in 1...5000 where lab.world.host(1).host?.memory.isFounding != true {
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
