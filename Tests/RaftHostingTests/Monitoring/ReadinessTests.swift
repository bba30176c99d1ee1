import Raft
import Testing

@testable import RaftHosting

@Suite("Whether a member is ready")
struct ReadinessTests {
    private let leader = LeaderHint(id: 2, address: "b.example:7001")
    private let late = RaftError(.deadlineExceeded, "too late")
    private let leaderless = RaftError(.notLeader, "no leader is known")

    @Test("A member is ready once it serves linearizable reads, and not while it is behind a leader")
    func behind() {
        var rules = ReadinessRules()
        #expect(rules.refusal(readFailure: late, leader: leader) == "too late")
        #expect(rules.refusal(readFailure: nil, leader: leader) == nil)
        #expect(rules.refusal(readFailure: late, leader: leader) == "too late")
    }

    @Test("Without a leader, a member stays ready if it was since its start, because no other one could do more")
    func withoutLeader() {
        var rules = ReadinessRules()
        #expect(rules.refusal(readFailure: leaderless, leader: nil) == "no leader is known")
        #expect(rules.refusal(readFailure: nil, leader: leader) == nil)
        for failure in [leaderless, late] { #expect(rules.refusal(readFailure: failure, leader: nil) == nil) }
    }

    @Test("A removed node is not ready, whether or not it still hears a leader")
    func removed() {
        for (failure, leader) in [(nil, leader), (leaderless, nil)] as [(RaftError?, LeaderHint?)] {
            var rules = ReadinessRules()
            #expect(rules.refusal(readFailure: nil, leader: self.leader) == nil)
            #expect(rules.refusal(readFailure: failure, leader: leader, isRemoved: true)?.contains("removed") == true)
        }
    }

    @Test("A host is ready unless it or one of its state machines makes no progress")
    func host() {
        var rules = ReadinessRules()
        #expect(rules.refusal(.host(problem: nil, stalledGroups: [])) == nil)
        #expect(rules.refusal(.host(problem: "its disk hangs", stalledGroups: ["a"])) == "its disk hangs")
        #expect(rules.refusal(.host(problem: nil, stalledGroups: ["b", "a"]))?.contains("group a ") == true)
    }

    @Test("A leader that has just lost its majority stays ready, although its status still names it as the leader")
    func steppingDown() {
        var rules = ReadinessRules()
        #expect(rules.refusal(readFailure: nil, leader: leader) == nil)
        #expect(rules.refusal(readFailure: leaderless, leader: leader) == nil)
        let changed = RaftError(.notLeader, "node 2 leads", leader: leader)
        #expect(rules.refusal(readFailure: changed, leader: leader) == "node 2 leads")
    }
}
