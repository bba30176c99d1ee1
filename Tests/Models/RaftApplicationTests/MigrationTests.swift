import RaftApplication
import RaftSimulation
import Testing

private struct Journal: ReplicatedApplication, Codable {
    static let migrations = [
        StateMigration<Self>(to: 3) { $0.lines.append("three") }, StateMigration(to: 2) { $0.lines.append("two") },
    ]
    var lines: [String] = []

    mutating func apply(_ command: Reminders.Command, in context: inout Context) { lines.append("\(context.version)") }
}

@Suite("Migrations")
struct MigrationTests {
    private typealias Use = UseQuota<MigratedQuota>

    @Test("Old, new and absent actors change once, when the version rises", arguments: [false, true])
    func actors(hasSnapshots: Bool) throws {
        let cluster = try TestCluster(
            configure: { $0.snapshotPolicy = hasSnapshots ? SnapshotPolicy(entryCount: 2) : .manual },
            from: TestRelease(Quotas<FirstQuota>.self), to: TestRelease(Quotas<MigratedQuota>.self))
        func totals() throws -> [Int] {
            try ["old", "new", "absent"].map { try cluster.query(QuotaTotal<MigratedQuota>(), of: $0) }
        }
        for node in [1, 2, 3] as [NodeID] {
            try cluster.send(Use(), to: "old")
            try cluster.upgrade(node)
        }
        try cluster.downgrade(2)
        try cluster.upgrade(2)
        #expect(try totals() == [97, 100, 100])
        try cluster.raiseVersion()
        #expect(try totals() == [117, 120, 120])
        for _ in 1...4 { try cluster.send(Use(), to: "new") }
        for node in [1, 2, 3] as [NodeID] { try cluster.upgrade(node) }
        #expect(try totals() == [117, 116, 120])
        #expect(try cluster.send(Use(), to: "late") == 119)
        #expect(try cluster.queryEverywhere { $0[MigratedQuota.self, "old"]?.remaining } == [117, 117, 117])
    }

    @Test("An application gets those that are due in the order of their versions, once through all faults")
    func application() throws {
        let cluster = try TestCluster(
            configure: { ($0.applicationVersion, $0.raisesClusterVersion) = (3, false) }, machine: { Journal() })
        try cluster.runWithFaults(for: .seconds(5)) { _ in .spin(1) }
        for lines in try cluster.queryEverywhere({ $0.lines }) {
            #expect(lines.prefix(2) == ["two", "three"] && Set(lines.dropFirst(2)) == ["3"])
        }
    }
}
