import Raft
import RaftApplication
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
        func change(_ request: MembershipRequest) throws {
            try cluster.call(nil) { member, done in
                member.node.change(.membership(request), ifUnchangedSince: nil, timeout: .seconds(30), completion: done)
            }
        }
        // Node 9 stands for one that was removed before the update.
        for node in [1, 2, 3, 9] as [UInt64] { try cluster.propose(Assign(job: "job\(node)", node: node)) }
        try cluster.upgrade(1)
        try change(.prefer(3, .never))
        try cluster.downgrade(1)
        try [1, 2, 3].forEach(cluster.upgrade)
        #expect(try cluster.readEverywhere { $0.owners.count } == [4, 4, 4])

        try cluster.raiseVersion()
        #expect(try cluster.readEverywhere { $0.owners.count } == [3, 3, 3])
        try cluster.runWithFaults(for: .seconds(5)) { _ in Assign(job: "job1", node: 1) }

        try change(.remove(3))
        try cluster.isolate(3)
        try [1, 2].forEach(cluster.upgrade)
        #expect(try cluster.readEverywhere { $0.owners.keys.sorted() } == [["job1", "job2"], ["job1", "job2"]])
        #expect(Set(try cluster.readEverywhere { $0.callCount }).count == 1)
    }

    @Test("An application gets the members after the migration of the same entry")
    func application() throws {
        let cluster = try TestCluster(configure: { $0.applicationVersion = 2 }, machine: { Journal() })
        try cluster.propose(Assign(job: "b", node: 1))
        try [1, 2, 3].forEach(cluster.restart)
        for lines in try cluster.readEverywhere({ $0.lines }) {
            #expect(lines.prefix(2) == ["migration", "3 members"] && lines.contains("version 2"))
        }
    }
}
