import Raft
import Testing

@testable import RaftGroups

@Suite("The rules by which a host decides")
struct HostRulesTests {
    private let unknown = GroupReport(.unknown, Incarnation(rawValue: 1))

    private func replica(through index: LogIndex, leader: NodeID? = nil) throws -> GroupReport {
        let voters: [NodeID] = [1, 2, 3, 4, 5]
        var report = GroupReport(.replica, Incarnation(rawValue: 1))
        report.configuration = try ClusterConfiguration(
            voterSets: [voters], members: voters.map { .init(id: $0, address: "host\($0):1") })
        report.generation = 7
        report.last = LogID(term: 1, index: index)
        report.leader = leader
        return report
    }

    /// The hosts that would go on to recover the group.
    private func recovering(_ reports: Reports, acceptsLoss: Bool = false) -> [NodeID] {
        reports.compactMap { host, own in
            let rules = RecoveryRules(name: "g", id: host, own: own, reports: reports, acceptsLoss: acceptsLoss)
            if case .recover = rules.decide() { return host }
            return nil
        }
    }

    @Test("Of two equal replicas only one recovers, and none while there is a leader")
    func oneRecovers() throws {
        let own = try replica(through: 5)
        let leader = try replica(through: 5, leader: 2)
        #expect(recovering([(1, own), (2, own), (3, unknown)]) == [1])
        #expect(recovering([(1, own), (2, leader)]) == [])
    }

    @Test("A recovery leaves no replica behind that is starting, or that has stopped with more entries")
    func leavesNothingBehind() throws {
        let own = try replica(through: 5)
        var starting = own
        starting.isStarting = true
        var stopped = try replica(through: 6)
        stopped.stopReason = "its state machine has failed"
        #expect(recovering([(1, own), (2, starting)]) == [])
        #expect(recovering([(1, own), (2, stopped)]) == [2])
    }

    @Test("A newer log at an outvoted replica needs an accepted loss, and then the sound replica recovers")
    func outvoted() throws {
        var outvoted = try replica(through: 6)
        outvoted.isOutvoted = true
        let reports: Reports = [(1, outvoted), (2, try replica(through: 5))]
        #expect(recovering(reports) == [])
        #expect(recovering(reports, acceptsLoss: true) == [2])
        #expect(recovering([(1, outvoted)]) == [])
        #expect(recovering([(1, outvoted)], acceptsLoss: true) == [1])
    }

    @Test("A damaged replica counts with all that it has had, and yields to a sound one that has it too")
    func damagedReplica() throws {
        var damaged = try replica(through: 2)
        damaged.stopReason = "it has lost records"
        damaged.isDamaged = true
        damaged.endBeforeDamage = LogID(term: 1, index: 9)
        #expect(recovering([(1, damaged), (2, try replica(through: 9))]) == [2])
        #expect(recovering([(1, damaged), (2, try replica(through: 5))]) == [])
        #expect(recovering([(1, damaged), (2, try replica(through: 5))], acceptsLoss: true) == [2])
    }

    @Test("A caller is sent to the leader, or else to the longest log, and may wait for a group that nobody has")
    func redirect() throws {
        func error(_ reports: Reports) -> RaftError {
            RedirectRules.error(for: "g", on: 1, because: "it has no replica", reports, silent: []) { "host\($0):1" }
        }
        let leader = try replica(through: 5, leader: 2)
        let short = try replica(through: 5)
        let long = try replica(through: 9)
        #expect(error([(2, leader), (3, long)]).leader?.id == 2)
        #expect(error([(2, short), (3, long)]).leader?.id == 3)
        #expect(error([(2, unknown)]).code == .unavailable)
        #expect(error([(2, GroupReport(.deleted, unknown.incarnation))]).code == .unknownNode)
    }

    @Test("Only the founder creates a service, once all hosts have answered, and never after a restore")
    func bootstrap() {
        var beat = HostBeat(address: "host2:1", zone: nil)
        beat.groupCount = 1
        var rules = BootstrapRules(
            id: 1, peers: [.init(id: 2, beat: beat)], isFounder: true, isPlanner: true, hasAwaitedCalls: true)
        let complete = LayoutSurvey(reports: [[(1, unknown), (2, unknown)]])
        #expect(BootstrapRules.isNewService(complete, isRestored: false, hasBegun: false))
        #expect(!BootstrapRules.isNewService(complete, isRestored: true, hasBegun: false))
        #expect(rules.decide(complete) == .create)
        #expect(rules.decide(LayoutSurvey(reports: [[(1, unknown)]])) != .create)
        rules.isFounder = false
        #expect(rules.decide(complete) != .create)
    }

    @Test("A replica without a leader is reconciled less and less often, until a host becomes reachable")
    func reconcile() {
        var schedule = ReconcileSchedule(now: .zero)
        var due: [Int] = []
        for second in 1...14 {
            let openedCount = second < 12 ? 0 : 1
            let isDue = schedule.note(
                ReplicaSummary(), isMoving: false, openedCount: openedCount, now: .seconds(second),
                patience: .seconds(1))
            guard isDue else { continue }
            due.append(second)
            schedule.begin(at: .seconds(second))
            schedule.noteQuestion(openedCount: openedCount)
            schedule.noteAnswers(areComplete: true)
        }
        #expect(due == [1, 3, 7, 11, 12, 14])
    }

    @Test("A replica stays ready during a short election, and must catch up after a long one")
    func readiness() {
        var readiness = ReplicaReadiness()
        readiness.noteSound(at: .zero)
        func lack(at second: Int, hasLeader: Bool) -> ReplicaReadiness.Lack? {
            var summary = ReplicaSummary()
            summary.role = .follower
            summary.hasLeader = hasLeader
            var hasReceivedSnapshot = false
            return readiness.lack(
                summary, .complete, hasReceivedSnapshot: &hasReceivedSnapshot, now: .seconds(second),
                grace: .seconds(2), hasFailed: { false })
        }
        #expect(lack(at: 1, hasLeader: false) == nil)
        #expect(lack(at: 2, hasLeader: true) == nil)
        #expect(lack(at: 4, hasLeader: false) != nil)
        #expect(lack(at: 5, hasLeader: true) == .catchingUp)
    }
}
