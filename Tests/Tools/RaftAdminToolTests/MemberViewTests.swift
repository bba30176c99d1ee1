import Raft
import RaftRouting
import Testing

@testable import RaftAdminTool

@Suite("Printing the members")
struct MemberViewTests {
    static func status(
        _ id: NodeID, _ role: String, isJoint: Bool = false, voters: [NodeID] = [1, 2, 3], learners: [NodeID] = [4],
        peers: [MemberStatus.Peer] = [], tolerance: Int? = nil
    ) -> MemberStatus {
        MemberStatus(
            id: id, cluster: "test", role: role, term: 3, leader: nil, last: LogID(term: 3, index: 50), commit: 50,
            applied: 50, snapshot: 0,
            members: (voters + learners).map {
                .init(
                    id: $0, address: "n\($0):1", isVoter: voters.contains($0),
                    incarnation: $0 == 1 ? Incarnation(rawValue: 7) : nil)
            }, configuration: LogID(term: 3, index: 41), isJoint: isJoint, peers: peers,
            failureTolerance: tolerance, stopReason: nil)
    }

    static func view(_ statuses: MemberStatus...) -> MemberView {
        MemberView(ClusterStatus(cluster: "test", answers: statuses.map { ("n\($0.id):1", .success($0)) }))
    }

    static let led = view(
        status(
            1, "leader",
            peers: [
                .init(
                    id: 2, matchIndex: 50, isReachable: true, heardBefore: .milliseconds(20), steadyFor: .seconds(9)),
                .init(id: 3, matchIndex: 20, isReachable: false, heardBefore: .seconds(7)),
                .init(id: 4, matchIndex: 48, isReachable: true),
            ], tolerance: 0),
        status(2, "follower"))

    @Test("A member's lag is unknown until the leader has heard of its log on the current connection")
    func unknownLag() {
        let view = Self.view(
            Self.status(
                1, "leader", peers: [.init(id: 2, matchIndex: 0, isReachable: false, heardBefore: .seconds(7))]))
        #expect(view.rows.map(\.lag) == [0, nil, nil, nil])
        #expect(view.table.text(color: false).contains("2     n2:1     voter    ?    7 s ago  no      no\n"))
        #expect(
            view.json.text.contains(#""id":2,"address":"n2:1","voter":true,"witness":false,"leader":false,"lag":null,"#)
        )
    }

    @Test("A change also shows whom the leader cannot reach, but not by a reason from before a move")
    func problems() {
        var peer = MemberStatus.Peer(id: 2, matchIndex: 0, isReachable: false)
        peer.failure = "n2:1: refused"
        let view = Self.view(Self.status(1, "leader", peers: [peer]))
        #expect(view.problems() == ["node 2 cannot be reached: n2:1: refused"])
        #expect(view.notes.last == view.problems().last)
        #expect(view.problems(besides: 2) == [])
    }

    @Test("A member with the address of another one is reported, and has a row in the status")
    func sharedAddress() {
        var leader = Self.status(1, "leader")
        leader.members[3] = .init(id: 4, address: "n1:1", isVoter: false)
        #expect(
            Self.view(leader).problems() == ["nodes 1 and 4 both have the address n1:1; move or remove one of them"])
        let status = ClusterStatus(cluster: "test", answers: [("n1:1", .success(leader))])
        #expect(status.nodes.map(\.id) == [1, 4])
        #expect(status.nodes.last?.problem == "n1:1: node 1 answers there")
    }

    @Test("The status and the list of members name each zone whose loss would leave no majority")
    func zoneRisks() {
        func risks(_ zones: String?...) -> [Substring] {
            var leader = Self.status(1, "leader", voters: zones.indices.map { NodeID(UInt64($0 + 1)) }, learners: [9])
            for (at, zone) in (zones + ["a"]).enumerated() { leader.members[at].zone = zone }
            let status = ClusterStatus(cluster: "test", answers: [("n1:1", .success(leader))])
            let risks = status.notes.filter { $0.contains("no majority without") }
            #expect(risks.allSatisfy(MemberView(status).notes.contains))
            return risks.map { $0.prefix { $0 != "," } }
        }
        #expect(risks("a", "a", "b") == ["zone a has 2 of the 3 voters"])
        #expect(risks("a", "a", "a") == ["zone a has 3 of the 3 voters"])
        #expect(risks("a", "b", "a", "b") == ["zone a has 2 of the 4 voters", "zone b has 2 of the 4 voters"])
        for none in [risks("a"), risks("a", "b", "c"), risks("a", "a", "b", "b", "c"), risks("a", nil, nil)] {
            #expect(none.isEmpty)
        }
    }

    @Test("A preferred zone where nobody can lead is reported, whatever its spelling")
    func zoneProblems() {
        func problems(_ zones: [String], preferred: String? = nil) -> [String] {
            var leader = Self.status(1, "leader")
            for (at, zone) in zones.enumerated() { leader.members[at].zone = zone }
            leader.policy.preferredZone = preferred
            let status = ClusterStatus(cluster: "test", answers: [("n1:1", .success(leader))])
            let problems = MemberView(status).problems()
            #expect(problems.allSatisfy(status.notes.contains))
            return problems.map { String($0.prefix { $0 != ";" }) }
        }
        #expect(problems(["a", "a", "b", "c"], preferred: "b") == [])
        #expect(problems(["paris", "Paris", "paris"], preferred: "PARIS") == [])
        #expect(problems(["a", "b"], preferred: "c") == ["the leader should be in zone c, but no member is there"])
        // Node 4 is a learner.
        #expect(
            problems(["a", "a", "b", "c"], preferred: "c")
                == ["the leader should be in zone c, but no voter there may lead"])
    }

    @Test("The status says when a changed setting or a second spelling leaves too few zones for the copies")
    func tooFewZones() {
        var leader = Self.status(1, "leader")
        for (at, zone) in ["paris", "Paris", "rome", "PARIS"].enumerated() { leader.members[at].zone = zone }
        leader.members[2].changedZone = "oslo"
        leader.policy.durableZones = 2
        let problems = MemberView(ClusterStatus(cluster: "test", answers: [("n1:1", .success(leader))])).zoneProblems
        #expect(problems.count == 2 && problems.first?.contains("run `raft member zone 3 oslo`") == true)
        #expect(problems.last?.hasPrefix("writes stop") == true)
    }

    @Test("A move is followed by a warning until the member answers at its new address")
    func moved() {
        func warning(_ answer: Result<MemberStatus, RaftClientError>) -> String? {
            MemberMove.warning(2, answer, at: "n9:1")
        }
        #expect(warning(.success(Self.status(2, "follower"))) == nil)
        #expect(warning(.success(Self.status(3, "follower")))?.contains("node 3 answers at n9:1, not node 2") == true)
        let silent = warning(.failure(RaftClientError(.unavailable, "n9:1: cannot connect: connection refused")))
        #expect(
            silent?.contains(
                "node 2 does not answer at its new address yet: n9:1: cannot connect: connection refused. ")
                == true)
    }

    @Test("The time since a member was heard has a unit that suits it")
    func heard() {
        func line(_ time: Duration) -> String {
            Self.view(
                Self.status(1, "leader", peers: [.init(id: 2, matchIndex: 0, isReachable: false, heardBefore: time)])
            ).table.text(color: false)
        }
        #expect(line(.milliseconds(48)).contains(" 48 ms ago "))
        #expect(line(.milliseconds(28_139)).contains(" 28 s ago "))
        #expect(line(.milliseconds(281_139)).contains(" 4 min ago "))
    }

    @Test("A member that the leader cannot reach is named with the reason")
    func unreachable() {
        var peer = MemberStatus.Peer(id: 2, matchIndex: 0, isReachable: false)
        peer.failure = "node 2 belongs to another cluster"
        let view = Self.view(Self.status(1, "leader", peers: [peer]))
        #expect(view.notes.contains("node 2 cannot be reached: node 2 belongs to another cluster"))
    }

    @Test("Each member is shown with its state, its lag and whether it is reachable")
    func table() {
        #expect(
            Self.led.table.text(color: false) == """
                NODE  ADDRESS  STATE    LAG  HEARD      STEADY  REACHABLE
                1     n1:1     leader   0    -          yes     yes
                2     n2:1     voter    0    20 ms ago  yes     yes
                3     n3:1     voter    30   7 s ago    no      no
                4     n4:1     learner  2    0 s ago    no      yes

                """)
        #expect(Self.led.notes == ["members as of entry 41@3", "0 more voters may fail"])
    }

    @Test("The JSON output also has the incarnation that each member is bound to")
    func json() {
        let text = Self.led.json.text
        #expect(
            text.hasPrefix(
                #"{"cluster":"test","leader":1,"entry":"41@3","changing":false,"durableZones":1,"dormantZones":null,"preferredZone":null,"leaseMilliseconds":null,"mayFail":0,"members":[{"id":1,"address":"n1:1","voter":true,"witness":false,"leader":true,"lag":0,"reachable":true,"incarnation":"0000000000000007","heardMillisecondsAgo":0,"steady":true,"preference":"ordinary","promotedWhenReady":false,"failure":null,"incompatibility":null,"zone":null,"changedZone":null,"roundTripMicroseconds":null,"standby":false}"#
            ))
        #expect(
            text.contains(
                #"{"id":4,"address":"n4:1","voter":false,"witness":false,"leader":false,"lag":2,"reachable":true,"incarnation":null,"heardMillisecondsAgo":0,"steady":false,"preference":"ordinary","promotedWhenReady":false,"failure":null,"incompatibility":null,"zone":null,"changedZone":null,"roundTripMicroseconds":null,"standby":false}"#
            ))
    }

    @Test("The election timeout that the leader has derived is shown")
    func timing() {
        var status = Self.status(1, "leader")
        status.policy.timing = .init(
            heartbeatInterval: .milliseconds(50), electionTimeout: .milliseconds(400)...(.milliseconds(800)))
        let note =
            "the election timeout is 400 ms, derived from round trips and pauses; timers that a node is started with win"
        #expect(Self.view(status).notes.contains(note))
    }

    @Test("While leases are allowed, their length is shown")
    func leases() {
        var status = Self.status(1, "leader")
        status.leaseWindow = .milliseconds(900)
        let view = Self.view(status)
        #expect(view.notes.contains("reads with --lease are allowed: the leader's lease lasts 900 ms"))
        #expect(view.json.text.contains(#""leaseMilliseconds":900"#))
    }

    @Test("If members have zones, they are shown, with the round trips to them, and who is only a witness")
    func zones() {
        var status = Self.status(1, "leader", learners: [])
        for (at, zone) in ["a", "b", nil].enumerated() { status.members[at].zone = zone }
        status.members[2].isWitness = true
        var peer = MemberStatus.Peer(id: 2, matchIndex: 50, isReachable: true)
        peer.roundTrip = .microseconds(61_234)
        status.peers = [peer, .init(id: 3, matchIndex: 50, isReachable: true)]
        status.policy = .init(preferredZone: "a", durableZones: 2)
        let view = Self.view(status)
        #expect(
            view.table.text(color: false) == """
                NODE  ADDRESS  STATE    LAG  HEARD    STEADY  REACHABLE  ZONE
                1     n1:1     leader   0    -        yes     yes        a
                2     n2:1     voter    0    0 s ago  no      yes        b
                3     n3:1     witness  0    0 s ago  no      yes        -

                """)
        #expect(view.notes.contains("a write is acknowledged when it is on disk in 2 zones"))
        let text = view.json.text
        #expect(text.contains(#""durableZones":2,"dormantZones":null,"preferredZone":"a""#))
        #expect(text.contains(#""zone":"b","changedZone":null,"roundTripMicroseconds":61234,"standby":false}"#))
        #expect(text.contains(#""id":3,"address":"n3:1","voter":true,"witness":true"#))
    }

    @Test("A witness that has no vote yet is not shown as one that votes")
    func newWitness() {
        var status = Self.status(1, "leader")
        status.members[3].isWitness = true
        #expect(Self.view(status).rows.last?.state == "witness without a vote")
        status.members[3] = .init(id: 4, address: "n4:1", isVoter: false, isPromotedWhenReady: true)
        status.members[3].isWitness = true
        #expect(Self.view(status).rows.last?.state == "witness without a vote, voter when ready")
        status.members[2].isWitness = true
        #expect(Self.view(status).rows.map(\.state).dropLast() == ["leader", "voter", "witness"])
    }

    @Test("Without a leader the members are shown, and unknown values stay empty")
    func noLeader() {
        let view = Self.view(Self.status(2, "follower"))
        #expect(view.rows.map(\.id) == [1, 2, 3, 4] && view.rows.allSatisfy { $0.lag == nil && $0.isReachable == nil })
        #expect(view.notes == ["members as of entry 41@3", "no leader"] && view.failureTolerance == nil)
    }

    @Test("Only the leader says how many voters may fail: that all of them answer is not enough")
    func tolerance() {
        let all = (2...4).map { MemberStatus.Peer(id: NodeID(UInt64($0)), matchIndex: 50, isReachable: true) }
        func note(_ tolerance: Int?) -> String? {
            Self.view(Self.status(1, "leader", peers: all, tolerance: tolerance)).notes.last
        }
        #expect(note(2) == "2 more voters may fail")
        #expect(note(1) == "1 more voter may fail")
        #expect(note(-1) == "the leader does not reach a majority of the voters")
        #expect(note(nil) == "members as of entry 41@3")
    }

    @Test("Status, members and top say when acknowledged writes are on fewer disks than usual")
    func reducedCopies() {
        func note(_ copies: CopyStatus) -> String? {
            var status = Self.status(1, "leader", tolerance: 0)
            status.copies = copies
            let cluster = ClusterStatus(cluster: "test", answers: [("n1:1", .success(status))])
            let last = cluster.notes.last
            #expect(MemberView(cluster).notes.last == last && TopView(cluster).lines(color: false).last == last)
            for json in [cluster.json, MemberView(cluster).json, TopView(cluster).json] {
                #expect(json.text.contains(#""copies":\#(copies.json.text)"#))
            }
            return last
        }
        #expect(note(CopyStatus(holders: [1, 2], usualCount: 2)) == "0 more voters may fail")
        let catchingUp = CopyStatus(holders: [1], usualCount: 2, catchingUp: [2])
        #expect(
            note(catchingUp)
                == "acknowledged writes are on one disk only (node 1), instead of 2; node 2 is catching up"
        )
        #expect(catchingUp.json.text == #"{"reduced":true,"holders":[1],"usualCount":2,"absent":[],"catchingUp":[2]}"#)
        #expect(
            note(CopyStatus(holders: [1, 2], usualCount: 3, absent: [3, 4]))
                == "acknowledged writes are on 2 disks only (nodes 1, 2), instead of 3; nodes 3, 4 are absent")
    }

    @Test("If writes stop because members without a zone count for none, the status names them and the way out")
    func unplaced() {
        var status = Self.status(1, "leader", learners: [], tolerance: -1)
        status.policy.durableZones = 2
        status.members[0].zone = "a"
        func note() -> String? { ClusterStatus(cluster: "test", answers: [("n1:1", .success(status))]).notes.last }
        #expect(
            note()
                == "writes stop: each needs copies in 2 zones, but the members with data are in 1; nodes 2, 3 have no recorded zone and count for none. Run `raft member copies 1`, then `raft member zone` for each, then `raft member copies 2`"
        )
        status.members[1].zone = "b"
        #expect(note() == "node 3 has no recorded zone and counts for none; record it with `raft member zone`")
    }

    @Test("While too few zones answer for the copies of a write, the notes say what is missing")
    func copies() {
        var status = Self.status(1, "leader")
        status.failureTolerance = -1
        status.policy.durableZones = 2
        for (at, zone) in ["a", "b", "c", "c"].enumerated() { status.members[at].zone = zone }
        let note = "copies in 2 zones; to go on without a lost zone, lower the number with `raft member copies`"
        #expect(Self.view(status).notes.last?.hasSuffix(note) == true)
        let cluster = ClusterStatus(cluster: "test", answers: [("n1:1", .success(status))])
        #expect(cluster.notes.last?.hasSuffix(note) == true)
    }

    @Test("The leader's failure tolerance is shown, also during a change of voters")
    func reported() {
        var status = Self.status(1, "leader", isJoint: true, peers: [])
        status.failureTolerance = 1
        #expect(Self.view(status).failureTolerance == 1)
        let cluster = ClusterStatus(cluster: "test", answers: [("n1:1", .success(status))])
        #expect(cluster.failureTolerance == 1 && cluster.notes == ["1 more voter may fail"])
        #expect(cluster.json.text.hasPrefix(#"{"cluster":"test","leader":1,"term":3,"mayFail":1,"#))
    }

    @Test("Entries and ids can be entered as they are printed, and anything else is refused with an example")
    func arguments() throws {
        #expect(try EntryArgument(parsing: "41@3").id == LogID(term: 3, index: 41))
        for text in ["41", "@3", "41@", "0@3", "a@b", "1@2@3"] {
            #expect(throws: ArgumentProblem.self) { try EntryArgument(parsing: text) }
        }
        #expect(try MembersArgument.ids("4,5,6") == [4, 5, 6])
        for text in ["", "4,", "4,4", "0", "x", "4;5"] {
            #expect(throws: Failure.self) { try MembersArgument.ids(text) }
        }
        #expect(try NodeArgument(parsing: "7").id == 7)
        for text in ["", "0", "x", "-1", "1.5"] {
            #expect(throws: ArgumentProblem.self) { try NodeArgument(parsing: text) }
        }
    }
}
