import TestSupport
import Testing

@testable import Raft

@Suite("A follower tests its links")
struct LinkWatchTests {
    private let desk = Desk(FollowerRules(), term: 3, log: [1, 3], learners: [4], leader: 2) {
        $0.environment.watchesLinks = true
    }

    /// Lets a second pass, with one heartbeat. The answers to the tests have a later term.
    @discardableResult
    private func pass(answering: [NodeID], told: [BrokenLink]? = []) -> NodeStatus {
        desk.now += .seconds(1)
        var heartbeat = HeartbeatRequest(term: 3, leader: 2, stream: StreamID(1), round: 1, commit: 0, leaderCommit: 0)
        heartbeat.missingLinks = told
        desk.step([desk.request(.heartbeat(heartbeat))])
        for case .askReadIndex(let peer, let request) in desk.effects where answering.contains(peer) {
            desk.step([.reply(.readIndex(ReadIndexReply(term: 9, id: request.id, index: nil)), from: peer)])
        }
        var status = NodeStatus(desk.state, role: .follower, cluster: "c", incarnation: Incarnation(rawValue: 1))
        desk.rules.report(into: &status, withPeers: false, desk.state)
        return status
    }

    @Test("A link works from its first answer, breaks after two seconds without one, and teaches no term")
    func conditions() {
        #expect(pass(answering: [2]).links == MemberLinks(reached: [2], untested: [3]))
        pass(answering: [2, 3])
        pass(answering: [2])
        #expect(pass(answering: [2]).links == MemberLinks(reached: [2, 3]))
        #expect(pass(answering: [2]).links == MemberLinks(reached: [2], unreached: [3]))
        #expect(pass(answering: [2, 3]).links == MemberLinks(reached: [2, 3]))
        #expect(desk.state.currentTerm == 3)
    }

    @Test("A late answer does not pass for a short round trip")
    func roundTrips() {
        var late: [ReadIndexRequest] = []
        for _ in 0..<20 {
            pass(answering: [])
            var asked: [ReadIndexRequest] = []
            for case .askReadIndex(2, let request) in desk.effects { asked.append(request) }
            for (requests, delay) in [(late, Duration.ms(1)), (asked, .ms(29))] {
                desk.now += delay
                desk.step(requests.map { .reply(.readIndex(ReadIndexReply(term: 3, id: $0.id, index: nil)), from: 2) })
            }
            late = asked
        }
        let report = desk.state.linkWatch.roundTrips
        #expect(report == [2: .ms(30)], "the link to node 3 is broken")
    }

    @Test("Nor does an answer from before the node was a candidate or a leader")
    func roundTripsAfterAnotherRole() {
        func answers() -> [Message] {
            desk.effects.compactMap {
                guard case .askReadIndex(2, let request) = $0 else { return nil }
                return .reply(.readIndex(ReadIndexReply(term: 3, id: request.id, index: nil)), from: 2)
            }
        }
        pass(answering: [])
        let late = answers()
        #expect(late.count == 1)
        var effects = Effects()
        desk.rules.end(&desk.state, &effects)
        for _ in 0..<20 {
            pass(answering: [])
            for (replies, delay) in [(late, Duration.ms(1)), (answers(), .ms(29))] {
                desk.now += delay
                desk.step(replies)
            }
        }
        let report = desk.state.linkWatch.roundTrips
        #expect(report == [2: .ms(30)])
    }

    @Test("It is unready for a link only if its leader says that the other end runs")
    func readiness() {
        func reason(_ status: NodeStatus) -> String? {
            StopRules.Group(seenBy: status).flatMap { StopRules.unreadiness(of: 1, in: $0) }
        }
        #expect(reason(pass(answering: [2], told: nil)) == nil, "the leader runs an earlier release")
        #expect(reason(pass(answering: [2], told: [BrokenLink(from: 2, to: 3)])) == nil)
        #expect(reason(pass(answering: [2])) == "node 1 does not reach node 3, so node 2 must not stop")
        #expect(reason(pass(answering: [2, 3], told: [BrokenLink(from: 3, to: 1)])) != nil)
        #expect(reason(pass(answering: [2, 3])) == nil)
    }
}
