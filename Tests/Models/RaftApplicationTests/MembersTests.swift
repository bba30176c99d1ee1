import Raft
import RaftApplication
import TestSupport
import Testing

@testable import RaftSimulation

private struct Assign: ReplicatedCommand, Codable {
    var job: String
    var node: UInt64
}

private struct FirstJobs: StateMachine, Codable {
    var owners: [String: UInt64] = [:]

    mutating func apply(_ command: Assign, at id: LogID) -> Int {
        owners[command.job] = command.node
        return owners.count
    }
}

private struct SecondJobs: StateMachine, Codable {
    static let appliesMembersFromVersion: UInt32? = 2
    var owners: [String: UInt64] = [:]
    /// Makes a repeated or lost call a difference between the members.
    var callCount: Int?

    mutating func apply(_ command: Assign, at id: LogID) -> Int {
        owners[command.job] = command.node
        return owners.count
    }

    mutating func applyMembers(_ members: ClusterConfiguration, at id: LogID) {
        owners = owners.filter { members.contains(NodeID($0.value)) }
        callCount = (callCount ?? 0) + 1
    }
}

private struct Journal: ReplicatedApplication, Codable {
    static let appliesMembersFromVersion: UInt32? = 2
    static let migrations = [StateMigration<Self>(to: 2) { $0.lines.append("migration") }]
    var lines: [String] = []

    mutating func apply(_ command: Assign, in context: inout Context) { lines.append("version \(context.version)") }

    mutating func applyMembers(_ members: ClusterConfiguration, at id: LogID) {
        lines.append("\(members.members.count) members")
    }
}

@Suite("Changes of members in a simulated cluster")
struct MembersTests {
    @Test("A program that opts in with an update releases jobs once the version has risen", arguments: [false, true])
    func update(hasSnapshots: Bool) throws {
        let cluster = try TestCluster(
            configure: { $0.snapshotPolicy = hasSnapshots ? SnapshotPolicy(entryCount: 2) : .manual },
            from: TestRelease(version: 1) { FirstJobs() }, to: TestRelease(version: 2) { SecondJobs() })
        // Node 9 stands for one that was removed before the update.
        for node in [1, 2, 3, 9] as [UInt64] { try cluster.write(Assign(job: "job\(node)", node: node)) }
        try cluster.upgrade(1)
        try cluster.change(.membership(.prefer(3, .never)))
        try cluster.downgrade(1)
        try [1, 2, 3].forEach(cluster.upgrade)
        #expect(try cluster.queryEverywhere { $0.owners.count } == [4, 4, 4])

        try cluster.raiseVersion()
        #expect(try cluster.queryEverywhere { $0.owners.count } == [3, 3, 3])
        try cluster.runWithFaults(for: .seconds(5)) { _ in Assign(job: "job1", node: 1) }

        try cluster.removeNode(3)
        try [1, 2].forEach(cluster.upgrade)
        #expect(try cluster.queryEverywhere { $0.owners.keys.sorted() } == [["job1", "job2"], ["job1", "job2"]])
        #expect(Set(try cluster.queryEverywhere { $0.callCount }).count == 1)
    }

    @Test("An added node catches up, and votes unless it is a learner", arguments: [false, true])
    func adding(asLearner: Bool) throws {
        let cluster = try TestCluster(configure: { $0.applicationVersion = 2 }, machine: { Journal() })
        for _ in 1...30 { try cluster.write(Assign(job: "a", node: 1)) }

        let added = try cluster.addNode(asLearner: asLearner)
        #expect(added == 4)
        #expect(cluster.members == [1, 2, 3, 4])
        #expect(try cluster.query(on: added) { $0.lines.last } == "4 members")
        #expect(try cluster.queryEverywhere { $0.lines.count { $0 == "version 2" } } == [30, 30, 30, 30])

        try cluster.advance(by: .seconds(30))
        let configuration = try cluster.guest.members[cluster.leader()]?.node.status.configuration
        #expect(configuration?.isVoter(added) == !asLearner)
    }

    @Test("All members can be replaced between faults", arguments: firstUnlessExhaustive(1...3 as ClosedRange<UInt64>))
    func replacing(seed: UInt64) throws {
        let cluster = try TestCluster(seed: seed, configure: { $0.applicationVersion = 2 }, machine: { SecondJobs() })
        for old in cluster.members {
            try cluster.write(Assign(job: "job\(old)", node: old.rawValue))
            let added = try cluster.addNode()
            try cluster.removeNode(old)
            try cluster.runWithFaults(for: .seconds(8)) { _ in Assign(job: "new", node: added.rawValue) }
            #expect(cluster.guest.members.keys.sorted() == cluster.members)
        }
        #expect(cluster.members == [4, 5, 6])
        #expect(try cluster.members.contains(cluster.leader()))
        #expect(try cluster.queryEverywhere { $0.owners } == Array(repeating: ["new": 6], count: 3))
    }

    @Test("The leader and a crashed member can be removed, and take no more faults")
    func removing() throws {
        let cluster = try TestCluster(nodeCount: 4) { FirstJobs() }
        let leader = try cluster.leader()
        try cluster.removeNode(leader)
        let crashed = cluster.members[0]
        try cluster.crash(crashed)
        try cluster.removeNode(crashed)
        cluster.heal()

        try cluster.write(Assign(job: "a", node: 1))
        #expect(try cluster.queryEverywhere { $0.owners.count } == [1, 1])
        for call in [cluster.crash, cluster.restart, cluster.isolate, cluster.removeNode] {
            #expect(throws: RaftError.self) { try call(leader) }
        }
    }

    @Test("A change that the leader refuses throws its error")
    func refused() throws {
        let cluster = try TestCluster(nodeCount: 1) { FirstJobs() }
        let error = #expect(throws: RaftError.self) { try cluster.removeNode(1) }
        #expect(error?.code == .emptyMembership)
        #expect(cluster.members == [1])
    }

    @Test("An added node is compared with the others")
    func compared() throws {
        var owners: [String: UInt64] = [:]
        let cluster = try TestCluster { FirstJobs(owners: owners) }
        try cluster.write(Assign(job: "a", node: 1))
        owners = ["stray": 1]
        let error = #expect(throws: RaftError.self) { try cluster.addNode() }
        #expect(error?.code == .stateMachine)
    }

    @Test("A node that joins after an upgrade runs the later release")
    func addedAfterUpgrade() throws {
        let cluster = try TestCluster(
            from: TestRelease(version: 1) { FirstJobs() }, to: TestRelease(version: 2) { SecondJobs() })
        try cluster.removeNode(1)
        try cluster.members.forEach(cluster.upgrade)
        try cluster.addNode()
        try cluster.raiseVersion()
        #expect(try cluster.queryEverywhere { $0.callCount != nil } == [true, true, true])
    }

    @Test("An application gets the members after the migration of the same entry")
    func application() throws {
        let cluster = try TestCluster(configure: { $0.applicationVersion = 2 }, machine: { Journal() })
        try cluster.write(Assign(job: "b", node: 1))
        try [1, 2, 3].forEach(cluster.restart)
        for lines in try cluster.queryEverywhere({ $0.lines }) {
            #expect(lines.prefix(2) == ["migration", "3 members"] && lines.contains("version 2"))
        }
    }
}
