import Testing

@testable import Raft
@testable import RaftProcess

@Suite("Whether a member is ready")
struct ReadinessTests {
    private let leader = LeaderHint(id: 2, address: "b.example:7001")
    private let late = RaftError(.deadlineExceeded, "too late")
    private let leaderless = RaftError(.notLeader, "no leader is known")

    @Test("A member serves once it answers linearizable reads, and not while it is behind a leader")
    func behind() {
        var rules = ReadinessRules()
        #expect(rules.refusal(readFailure: late, leader: leader) == "too late")
        #expect(rules.refusal(readFailure: nil, leader: leader) == nil)
        #expect(rules.refusal(readFailure: late, leader: leader) == "too late")
    }

    @Test("A member that is closed on purpose lets the rollout go on, and gets no clients")
    func intendedDifference() {
        var rules = ReadinessRules()
        let readiness = rules.judge(.closedOnPurpose("it differs"))
        #expect(readiness.ready == nil && readiness.serving == "it differs")
    }

    @Test("Without a leader, a member serves on if it has since its start, because no other one could do more")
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

    @Test("A host serves unless it makes no progress, and is ready only with all its replicas")
    func host() {
        var rules = ReadinessRules()
        #expect(rules.judge(.host(problem: nil, stalledGroups: [], lack: nil)) == Readiness())
        #expect(rules.judge(.host(problem: nil, stalledGroups: [], lack: "empty")) == Readiness(ready: "empty"))
        #expect(
            rules.judge(.host(problem: "hangs", stalledGroups: ["a"], lack: nil)) == Readiness(unavailable: "hangs"))
        #expect(
            rules.judge(.host(problem: nil, stalledGroups: ["b", "a"], lack: nil)).serving?.contains("group a ") == true
        )
    }

    @Test("A node that serves is not ready without its vote, a leader, its links or room")
    func notReady() throws {
        func status(voters: [NodeID], promoting: Bool = false) throws -> NodeStatus {
            var members = [1, 2, 3].map { ClusterConfiguration.Member(id: $0, address: "n:\($0)") }
            members[2].isPromotedWhenReady = promoting
            var status = NodeStatus(notStarted: 3, cluster: "c")
            status.configuration = try ClusterConfiguration(voterSets: [voters], members: members)
            return status
        }
        var rules = ReadinessRules()
        var voter = try status(voters: [1, 2, 3])
        #expect(rules.judge(.node(readFailure: nil, voter)) == Readiness())
        #expect(rules.judge(.node(readFailure: nil, try status(voters: [1, 2]))) == Readiness(), "a learner for good")
        let returning = try status(voters: [1, 2], promoting: true)
        #expect(rules.judge(.node(readFailure: nil, returning)) == Readiness(ready: "it waits for its vote"))
        #expect(rules.judge(.node(readFailure: leaderless, voter)) == Readiness(ready: "no leader is known"))
        voter.leader = leader
        voter.links = MemberLinks(reached: [2], unreached: [1])
        voter.missingLinks = []
        let link = "node 3 does not reach node 1, so node 2 must not stop"
        #expect(rules.judge(.node(readFailure: nil, voter)) == Readiness(ready: link))
        voter.logShortage = RaftError(.outOfSpace, "no room")
        #expect(rules.judge(.node(readFailure: nil, voter)) == Readiness(ready: "its disk is full: no room"))
    }

    @Test("A leader that has just lost its majority serves on, although its status still names it as the leader")
    func steppingDown() {
        var rules = ReadinessRules()
        #expect(rules.refusal(readFailure: nil, leader: leader) == nil)
        #expect(rules.refusal(readFailure: leaderless, leader: leader) == nil)
        let changed = RaftError(.notLeader, "node 2 leads", leader: leader)
        #expect(rules.refusal(readFailure: changed, leader: leader) == "node 2 leads")
    }
}
