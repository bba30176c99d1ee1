import Testing

@testable import Raft

@Suite("Unreachable voters")
struct UnreachableVotersTests {
    let three = Desk<CandidateRules>.configuration([1, 2, 3])

    @Test("They are named with address and reason once the reachable voters cannot elect a leader")
    func named() {
        var voters = UnreachableVoters()
        #expect(voters.text(three) == nil)
        voters.note(2, at: "b:1", "refused")
        #expect(voters.text(three) == nil, "1 and 3 may elect somebody")
        voters.note(3, at: "c:1", "no answer")
        #expect(
            voters.text(three)
                == "too few voters can be reached from here: node 2 at b:1 (refused), node 3 at c:1 (no answer)")
        voters.recordContact(2)
        #expect(voters.text(three) == nil)
        voters.note(2, at: "b:1", "refused")
        voters.forget()
        #expect(voters.text(three) == nil && voters.text(nil) == nil)
    }

    @Test("A voter that keeps refusing is named, with the voters that cannot be reached")
    func refusing() {
        var voters = UnreachableVoters()
        voters.note(2, at: "b:1", "refused")
        for _ in 0..<5 {
            #expect(voters.text(three) == nil, "node 3 may still hear a leader that is gone")
            voters.recordAnswer(3, isGranted: false)
        }
        let text =
            "too few voters vote for this node: node 3 refuses (it has newer entries or hears a leader), node 2 at b:1 (refused)"
        #expect(voters.text(three) == text)
        #expect(voters.line(three, now: .seconds(100)) == "this node cannot be elected: \(text)")
        voters.recordAnswer(3, isGranted: true)
        #expect(voters.text(three) == nil)
    }

    @Test("The same line is logged at most once a minute, and different lines at most every five seconds")
    func limited() {
        var voters = UnreachableVoters()
        for voter in [2, 3] as [NodeID] { voters.note(voter, at: "x:1", "refused") }
        #expect(voters.line(three, now: .seconds(100))?.contains("no leader can be elected") == true)
        #expect(voters.line(three, now: .seconds(159)) == nil)
        #expect(voters.line(three, now: .seconds(160)) != nil)
        voters.note(3, at: "x:1", "no answer")
        #expect(voters.line(three, now: .seconds(164)) == nil)
        #expect(voters.line(three, now: .seconds(165))?.contains("no answer") == true)
    }

    @Test("A campaign that reaches no voter says so in the log and to callers")
    func campaign() {
        let desk = Desk(CandidateRules(), term: 2, log: [1, 2])
        desk.begin()
        desk.step([2, 3].map { .unreachable($0, at: "node-\($0)", reason: "refused") })
        desk.now += .seconds(2)
        #expect(desk.step([.tick]).acts.map(\.kind) == ["warning", "ask for pre-votes"])
        let caller = Caller()
        desk.step([.command("a", PendingOutput<Int> { caller.note($0) })])
        #expect(caller.error?.code == .notLeader)
        #expect(caller.error?.message.contains("node 2 at node-2 (refused)") == true)
        desk.step([.reply(.vote(VoteReply(phase: .preVote, round: 0, term: 2, isGranted: false)), from: 2)])
        desk.now += .seconds(70)
        #expect(desk.step([.tick]).acts.map(\.kind) == ["ask for pre-votes"])
    }
}
