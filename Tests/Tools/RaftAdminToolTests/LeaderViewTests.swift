import ArgumentParser
import Raft
import RaftRouting
import Testing

@testable import RaftAdminTool

@Suite("Printing the leadership")
struct LeaderViewTests {
    static func view(_ role: String, transfer: MemberStatus.Transfer? = nil) -> LeaderView {
        let status = MemberStatus(
            id: 1, cluster: "test", role: role, term: 3, leader: nil, last: LogID(term: 3, index: 50), commit: 50,
            applied: 50, snapshot: 0,
            members: [
                .init(id: 1, address: "a:1", isVoter: true),
                .init(id: 2, address: "b:1", isVoter: true, preference: .preferred),
                .init(id: 3, address: "c:1", isVoter: true, preference: .never),
                .init(id: 4, address: "d:1", isVoter: false, isPromotedWhenReady: true),
            ],
            peers: role != "leader"
                ? []
                : [
                    .init(id: 2, matchIndex: 50, isReachable: true, steadyFor: .seconds(9)),
                    .init(id: 3, matchIndex: 20, isReachable: true), .init(id: 4, matchIndex: 48, isReachable: true),
                ], transfer: transfer, stopReason: nil)
        return LeaderView(ClusterStatus(cluster: "test", answers: [("a:1", .success(status))]))
    }

    @Test("Each member is shown with its preference, its lag and whether it is steady")
    func table() {
        #expect(
            Self.view("leader").table.text(color: false) == """
                NODE  ADDRESS  STATE                      PREFERENCE  LAG  STEADY
                1     a:1      leader                     ordinary    0    yes
                2     b:1      voter                      preferred   0    yes
                3     c:1      voter                      never       30   no
                4     d:1      learner, voter when ready  ordinary    2    no

                """)
        #expect(Self.view("leader").headline == "node 1 at a:1 leads term 3")
        #expect(Self.view("follower").headline == "no leader; the highest term seen is 3")
        #expect(Self.view("follower").table.text(color: false).contains("2     b:1      voter"))
    }

    @Test("A transfer is shown with its progress")
    func transfer() {
        #expect(Self.view("leader").progress == nil)
        let begun = Self.view("leader", transfer: .init(target: 3, isTold: false, lag: 30))
        #expect(begun.progress == "node 3 is catching up: 30 entries to go")
        let told = Self.view("leader", transfer: .init(target: 3, isTold: true, lag: 0))
        #expect(told.progress == "the leader has asked node 3 to start an election")
        #expect(
            told.json.text.hasPrefix(
                #"{"cluster":"test","leader":1,"address":"a:1","term":3,"preferredZone":null,"transfer":{"target":3,"told":true,"lag":0},"members":[{"id":1,"voter":true,"leader":true,"preference":"ordinary","lag":0,"steady":true}"#
            ))
        #expect(
            Self.view("follower").json.text.contains(
                #""leader":null,"address":null,"term":3,"preferredZone":null,"transfer":null"#))
    }

    @Test("The zone in which the leader should be is shown, and whether a voter there may lead")
    func zone() {
        var view = Self.view("leader")
        #expect(view.notes == [])
        view.preferredZone = "paris"
        view.members[1].zone = "paris"
        #expect(view.notes == ["the leader should be in zone paris"])
        let impossible = [
            "the leader should be in zone paris, but no voter there may lead; choose another with `raft leader zone`"
        ]
        view.members[1].isWitness = true
        #expect(view.notes == impossible)
        #expect(view.table.text(color: false).contains("2     b:1      witness                    never "))
        // Node 3 must never lead, and node 4 is a learner.
        for at in 1...3 { view.members[at].zone = at == 1 ? nil : "paris" }
        #expect(view.notes == impossible)
    }

    @Test("A preference can be entered as it is printed")
    func words() {
        for preference in LeadershipPreference.allCases {
            #expect(PreferenceArgument(argument: preference.word)?.value == preference)
        }
        #expect(PreferenceArgument(argument: "always") == nil)
        #expect(throws: (any Error).self) { try Leader.parseAsRoot(["prefer", "2", "always"]) }
        #expect(throws: (any Error).self) { try Leader.parseAsRoot(["transfer", "0"]) }
    }
}
