import RaftProtocol
import Testing

@testable import Raft
@testable import RaftProcess

@Suite("Turns to make backups")
struct BackupTurnsTests {
    /// Members that report every minute and want a backup every eight minutes. Each backup takes 90 seconds.
    private struct Members {
        var ids: [NodeID] = [1, 2, 3]
        var leader: NodeID = 1
        var term: Term = 1
        var failing: Set<NodeID> = []
        private var rules = BackupTurnRules()
        private var now: Duration = .seconds(1000)
        private var begun: [NodeID: Duration] = [:]
        private var made: [NodeID: Duration] = [:]

        /// Lets a minute pass. Returns the members that have begun a backup in it.
        mutating func minute() -> [NodeID] {
            now += .seconds(60)
            var turns: [NodeID] = []
            for id in ids {
                if let begin = begun[id], now - begin >= .seconds(90) { (made[id], begun[id]) = (begin, nil) }
                let request = RequestBackupTurnRequest(
                    interval: .seconds(480), newestAge: made[id].map { now - $0 }, isWriting: begun[id] != nil,
                    isReady: begun[id] == nil && !failing.contains(id))
                guard rules.isTurn(of: id, request, leader: leader, term: term, now: now) else { continue }
                turns.append(id)
                begun[id] = now
            }
            return turns
        }

        mutating func minutes(_ count: Int) -> [NodeID] { (0..<count).flatMap { _ in minute() } }
    }

    @Test("The followers make backups alternately, and never two at the same time")
    func alternates() {
        var members = Members()
        #expect(members.minutes(60) == [2, 3, 2, 3, 2, 3, 2, 3])
    }

    @Test("The leader makes backups if no other member can")
    func leader() {
        var members = Members()
        members.failing = [2, 3]
        #expect(members.minutes(20) == [1, 1, 1])
        members.failing = []
        #expect(members.minutes(20) == [2, 3])
        var alone = Members()
        alone.ids = [1]
        #expect(alone.minutes(20) == [1, 1, 1])
    }

    @Test("If the member whose turn it is falls silent, another one gets the turn")
    func silent() {
        var members = Members()
        while members.minute() != [2] {}
        members.ids = [1, 3]
        #expect(members.minutes(10) == [3])
    }

    @Test("A new leader learns of a backup in progress before it gives the next turn")
    func newLeader() {
        var members = Members()
        while members.minute() != [2] {}
        (members.leader, members.term) = (3, 2)
        #expect(members.minutes(7) == [])
        #expect(members.minutes(10) == [1, 2])
    }

    @Test("Only a leader gives turns")
    func followers() {
        let turns = BackupTurns()
        var status = NodeStatus(notStarted: 1, cluster: "test")
        let request = RequestBackupTurnRequest(interval: .seconds(8), newestAge: nil, isWriting: false, isReady: true)
        (status.currentTerm, status.commitIndex) = (1, 41)
        for role in [NodeRole.follower, .leader] {
            status.role = role
            #expect(turns.request(by: 2, request, status, now: .seconds(1)) == nil)
            #expect(turns.request(by: 2, request, status, now: .seconds(3)) == (role == .leader ? 41 : nil))
        }
    }
}
