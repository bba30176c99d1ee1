import Testing

@testable import Raft

@Suite("A surviving data directory")
struct SurvivorTests {
    private static let members = Desk<FollowerRules>.configuration([1, 2, 3])

    private static func survivor(
        _ configurations: [(id: LogID, payload: [UInt8])], last: LogID, snapshots: [SnapshotManifest] = [],
        isReadable: Bool = true
    ) throws -> Survivor {
        try Survivor(
            cluster: "test", node: 1,
            recovered: RecoveredLog(
                hardState: HardState(currentTerm: 5), purged: .zero,
                termStarts: last == .zero ? [] : [LogID(1, last.term)], last: last, configurations: configurations,
                incarnation: Incarnation(rawValue: 8)),
            snapshots: snapshots, met: { Incarnation(rawValue: $0.rawValue &+ 100) }, isReadable: { _ in isReadable })
    }

    @Test(
        "The newest configuration counts, committed or not; the previous one and the known incarnations are found too"
    )
    func members() throws {
        let four = Desk<FollowerRules>.configuration([1, 2, 4])
        let survivor = try Self.survivor(
            [(LogID(1, 3), Self.members.encoded), (LogID(6, 3), four.encoded)], last: LogID(9, 3))
        #expect(survivor.configuration == four && survivor.configurationID == LogID(6, 3))
        #expect(survivor.configurationBefore == Self.members)
        #expect(survivor.last == LogID(9, 3) && survivor.snapshot == nil)
        #expect(survivor.met.keys.sorted() == [2, 3, 4] && survivor.met[4] == Incarnation(rawValue: 104))
        #expect(survivor.address == four.address(of: 1))
    }

    @Test("A readable snapshot that is ahead of the log counts as the last entry; an unreadable one does not")
    func snapshot() throws {
        let snapshot = manifest(20, 4, configured: LogID(1, 3))
        let configurations = [(id: LogID(1, 3), payload: Self.members.encoded)]
        let further = try Self.survivor(configurations, last: LogID(9, 3), snapshots: [snapshot])
        #expect(further.last == LogID(20, 4) && further.snapshot == LogID(20, 4))
        let unread = try Self.survivor(configurations, last: LogID(9, 3), snapshots: [snapshot], isReadable: false)
        #expect(unread.last == LogID(9, 3) && unread.snapshot == nil)
        #expect(further.isFurther(than: unread) && !unread.isFurther(than: further))
    }

    @Test("The directory of a contradicted member completes no majority, unless the record is of an earlier log")
    func contradicted() throws {
        func survivor(_ node: NodeID, contradictedAt index: UInt64?) throws -> Survivor {
            let log = RecoveredLog(
                hardState: HardState(currentTerm: 5), purged: .zero, termStarts: [LogID(1, 3)], last: LogID(9, 3),
                configurations: [(LogID(1, 3), Self.members.encoded)], incarnation: Incarnation(rawValue: 8))
            let record = index.map { Incarnation(rawValue: $0) }
            return try Survivor(
                cluster: "test", node: node, recovered: log, snapshots: [],
                met: { $0 == .contradictionKey ? record : nil }, isReadable: { _ in true })
        }
        let (sound, stopped) = (try survivor(1, contradictedAt: nil), try survivor(2, contradictedAt: 7))
        #expect(throws: Never.self) { try RecoveryPlanTests.plan(sound, [stopped]) }
        #expect(throws: Never.self) { try RecoveryPlanTests.plan(stopped, [sound]) }
        let error = #expect(throws: RaftError.self) {
            try RecoveryPlanTests.plan(sound, [survivor(2, contradictedAt: 10)])
        }
        #expect(error?.message.contains("the quorum is not lost") == true)
    }

    @Test("A directory that never belonged to a cluster is refused")
    func stranger() {
        let error = #expect(throws: RaftError.self) { try Self.survivor([], last: .zero) }
        #expect(error?.code == .wrongDirectory)
    }
}
