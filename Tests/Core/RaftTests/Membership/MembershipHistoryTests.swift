import Testing

@testable import Raft

@Suite("The configurations in the log")
struct MembershipHistoryTests {
    func configuration(_ voters: NodeID...) -> ClusterConfiguration { Desk<FollowerRules>.configuration(voters) }

    @Test("The newest configuration is in force, committed or not; a truncation restores the previous one")
    func truncation() {
        var history = MembershipHistory()
        #expect(history.current == nil && history.currentID == .zero)
        history.append(configuration(1), at: LogID(1, 0))
        history.append(configuration(1, 2), at: LogID(5, 1))
        history.append(configuration(1, 2, 3), at: LogID(9, 2))
        #expect(history.current == configuration(1, 2, 3))
        let unchanged = history.truncate(through: 9)
        #expect(!unchanged)
        let changed = history.truncate(through: 8)
        #expect(changed)
        #expect(history.current == configuration(1, 2) && history.currentID == LogID(5, 1))
        _ = history.truncate(through: 0)
        #expect(history.current == nil)
    }

    @Test("A committed configuration cannot be truncated, and only configurations older than it are forgotten")
    func commits() {
        var history = MembershipHistory()
        history.append(configuration(1), at: LogID(1, 0))
        history.append(configuration(1, 2), at: LogID(5, 1))
        history.append(configuration(1, 2, 3), at: LogID(9, 2))
        history.commit(through: 8)
        _ = history.truncate(through: 8)
        #expect(history.current == configuration(1, 2))
        history.commit(through: 100)
        #expect(history.current == configuration(1, 2), "the newest is never forgotten")
    }

    @Test("The cluster generation id comes from the first entry, and is removed with it")
    func generationID() {
        var history = MembershipHistory()
        history.append(configuration(1), at: LogID(2, 1))
        #expect(history.clusterGenerationID == nil)
        var other = MembershipHistory()
        other.append(configuration(1), at: LogID(1, 0))
        var third = MembershipHistory()
        third.append(configuration(1, 2), at: LogID(1, 0))
        #expect(other.clusterGenerationID != nil && other.clusterGenerationID != third.clusterGenerationID)
        other.append(configuration(1, 2), at: LogID(5, 1))
        other.commit(through: 5)
        #expect(other.clusterGenerationID != nil)
        _ = third.truncate(through: 0)
        #expect(third.clusterGenerationID == nil)
    }

    @Test("The longest lease window that a leader may still use counts until a later configuration is committed")
    func leaseWindow() throws {
        func leased(_ window: Duration?) throws -> ClusterConfiguration {
            try ClusterConfiguration(voters: configuration(1, 2).members, leaseWindow: window)
        }
        var history = MembershipHistory()
        #expect(history.leaseWindow == nil)
        history.append(try leased(.seconds(3)), at: LogID(1, 0))
        history.append(try leased(.seconds(2)), at: LogID(5, 1))
        #expect(history.leaseWindow == .seconds(3))
        history.commit(through: 5)
        #expect(history.leaseWindow == .seconds(2))
        history.append(try leased(nil), at: LogID(9, 1))
        #expect(history.current?.leaseWindow == nil && history.leaseWindow == .seconds(2))
        history.commit(through: 9)
        #expect(history.leaseWindow == nil)
    }

    @Test("The lease window of the committed configuration counts below all entries that may follow it uncommitted")
    func uncommittedChanges() throws {
        var history = MembershipHistory()
        let members = configuration(1, 2).members
        for (index, window) in [4, 3, 2, 1, 1, 1].enumerated() {
            history.append(
                try ClusterConfiguration(voters: members, leaseWindow: .seconds(window)),
                at: LogID(LogIndex(UInt64(index + 1)), 1))
        }
        #expect(history.leaseWindow == .seconds(3))
    }

    @Test("The timers in force are those of the newest configuration, and a truncation brings the old ones back")
    func timers() throws {
        let timing = ClusterTiming(heartbeatInterval: .ms(50), electionTimeout: .ms(400)...(.ms(700)))
        let plain = configuration(1, 2)
        let timed = try ClusterConfiguration(
            voterSets: [[1, 2]], members: plain.members, policy: .init(timing: timing))
        var history = MembershipHistory()
        history.append(plain, at: LogID(1, 0))
        #expect(history.timing == nil)
        history.append(timed, at: LogID(5, 1))
        #expect(history.timing == timing && history.membersID == LogID(1, 0), "the members are the same")
        _ = history.truncate(through: 4)
        #expect(history.timing == nil)
    }

    @Test("The history id is committed with the first configuration that contains it")
    func historyID() {
        var history = MembershipHistory()
        history.append(configuration(1, 2), at: LogID(1, 0))
        #expect(history.history(committedThrough: 1) == nil)
        let bound = configuration(1, 2).binding { Incarnation(rawValue: $0.rawValue) }.continuing(history.current)
        history.append(bound, at: LogID(4, 1))
        #expect(history.history(committedThrough: 3) == ClusterHistory(id: bound.historyID!, isCommitted: false))
        history.append(configuration(1, 2, 3).continuing(bound), at: LogID(6, 1))
        #expect(history.history(committedThrough: 4) == ClusterHistory(id: bound.historyID!, isCommitted: true))
        _ = history.truncate(through: 3)
        #expect(history.history(committedThrough: 3) == nil)
    }

    @Test("Binding members to their incarnations does not change the membership, also after a truncation (R21)")
    func bindings() {
        var history = MembershipHistory()
        let bound = configuration(1, 2).binding { Incarnation(rawValue: $0.rawValue) }
        history.append(configuration(1, 2), at: LogID(1, 0))
        history.append(bound, at: LogID(4, 1))
        #expect(history.currentID == LogID(4, 1) && history.membersID == LogID(1, 0))
        history.append(configuration(1, 2, 3), at: LogID(9, 2))
        #expect(history.membersID == LogID(9, 2))
        _ = history.truncate(through: 8)
        #expect(history.current == bound && history.membersID == LogID(1, 0))
        _ = history.truncate(through: 3)
        #expect(history.current == configuration(1, 2) && history.currentID == LogID(1, 0))
        history.append(bound, at: LogID(5, 2))
        history.commit(through: 5)
        #expect(history.membersID == LogID(1, 0), "known although that configuration is forgotten")
    }
}
