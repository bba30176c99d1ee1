import Testing

@testable import Raft

@Suite("What the old members mean for a recovery")
struct RecoveryRuleTests {
    private let own = LogID(term: 4, index: 20)

    private func member(_ node: NodeID, through index: LogIndex = 20, _ defect: OldMember.Defect? = nil) -> OldMember {
        var member = OldMember(node, end: .at(LogID(term: 4, index: index)))
        member.voter = RecoveryPlanTests.lifetime(node.rawValue)
        member.generation = 7
        member.defect = defect
        return member
    }

    private func rule(_ others: [OldMember], voters: [UInt64] = [1, 2, 3, 4, 5]) throws -> RecoveryRule {
        let survivor = try RecoveryPlanTests.survivor(1, voters: voters)
        var rule = RecoveryRule(from: 1, through: own, configuration: survivor.configuration, generation: 7)
        rule.voter = survivor.incarnation
        rule.others = others
        return rule
    }

    /// The message of the refusal; empty if the recovery may go on.
    private func refusal(_ rule: RecoveryRule, acceptsLoss: Bool = false) -> String {
        var rule = rule
        rule.acceptsLoss = acceptsLoss
        do throws(RaftError) { try rule.check() } catch { return error.message }
        return ""
    }

    @Test("A leader refuses a recovery, even if a loss is accepted and only a witness tells of it")
    func leader() throws {
        var led = member(2, through: 3, .witness)
        led.hasLeader = true
        #expect(refusal(try rule([led]), acceptsLoss: true).contains("has a leader"))
    }

    @Test("The sound member with the newest log is named, even if a loss is accepted")
    func newerLog() throws {
        let others = [member(2, through: 21), member(3, through: 22), member(4, through: 23, .damaged)]
        #expect(refusal(try rule(others), acceptsLoss: true).contains("recover from node 3"))
        #expect(refusal(try rule([OldMember(2, end: .newer)]), acceptsLoss: true).contains("recover from node 2"))
        #expect(refusal(try rule([OldMember(2, end: .notNewer), member(3, through: 19)])).isEmpty)
    }

    @Test(
        "A newer log that cannot be used needs only an accepted loss, although the two members are a majority",
        arguments: [OldMember.Defect.witness, .damaged, .outvoted, .removed])
    func unusable(defect: OldMember.Defect) throws {
        let rule = try rule([member(2, through: 21, defect)], voters: [1, 2, 3])
        #expect(refusal(rule).contains("--accept-loss recovers the entries through 20@4"))
        #expect(refusal(rule, acceptsLoss: true).isEmpty)
    }

    @Test("A majority that would elect the survivor refuses, and a member counts once")
    func majority() throws {
        let witness = try rule([member(2, .witness)], voters: [1, 2, 3])
        #expect(refusal(witness, acceptsLoss: true).contains("are a majority"))
        #expect(refusal(try rule([member(2), member(2)])).isEmpty)
    }

    @Test("A running member that a leader has contradicted completes no majority")
    func contradicted() throws {
        var status = NodeStatus(notStarted: 2, cluster: "test")
        status.role = .follower
        status.incarnation = RecoveryPlanTests.lifetime(2)
        let hello = Hello(
            cluster: "test", node: 2, incarnation: status.incarnation, bootstrap: 7, configuration: LogID(9, 3))
        func refusalBesideIt() throws -> String {
            refusal(try rule([OldMember(status, hello, hearsLeader: false, isOutvoted: false)], voters: [1, 2, 3]))
        }
        #expect(try refusalBesideIt().contains("the quorum is not lost"))
        status.stopReason = RaftError(.stopped, "a leader lacks committed entries")
        #expect(try refusalBesideIt().isEmpty)
    }

    @Test("A member that runs and refuses the question refuses the recovery, even if a loss is accepted")
    func unasked() throws {
        var other = OldMember(2, end: .unknown(because: "runs, but cannot be asked"))
        other.refusesQuestion = true
        #expect(refusal(try rule([other]), acceptsLoss: true).contains("may be healthy"))
    }

    @Test("A member that waits to rejoin needs an accepted loss, or its directory")
    func unknown() throws {
        let unknown = OldMember(2, end: OldMember.rejoining)
        #expect(refusal(try rule([unknown])).contains("--accept-loss"))
        #expect(refusal(try rule([unknown]), acceptsLoss: true).isEmpty)
        #expect(refusal(try rule([unknown, member(2, .damaged)])).isEmpty)
    }

    @Test("Another generation refuses, unless it is a drill or is to be superseded")
    func generations() throws {
        var other = member(2)
        other.generation = 8
        var rule = try rule([other])
        #expect(refusal(rule, acceptsLoss: true).contains("another generation"))
        rule.others[0].hasLeader = true
        var succession = Succession(supersedesSource: true)
        succession.others = [8]
        rule.succession = succession
        #expect(refusal(rule).isEmpty)
        succession.isDrill = true
        rule.others[0].generation = succession.generation(from: 9)
        #expect(refusal(rule).isEmpty)
    }
}
