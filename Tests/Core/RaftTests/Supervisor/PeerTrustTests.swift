import TestSupport
import Testing

@testable import Raft

@Suite("What peers and strangers are believed")
struct PeerTrustTests {
    /// Voters 1 and 2, and the witness 3. Each incarnation has the number of its node.
    private func members() throws -> ClusterConfiguration {
        try ClusterConfiguration(
            voters: (1...3).map { (number: UInt64) in
                var member = ClusterConfiguration.Member(id: NodeID(number), address: "node-\(number)")
                (member.incarnation, member.isWitness) = (Incarnation(rawValue: number), number == 3)
                return member
            })
    }

    private func handle(_ id: NodeID = 1, leader: NodeID?, on loop: ManualLoop) throws -> NodeHandle {
        let handle = NodeHandle(
            settings: Configuration(id: id, cluster: "test"), mailbox: MessageQueue(loop: loop, maximumCount: 1),
            peers: MemoryPeerMemory())
        let members = try members()
        _ = handle.update { status in
            status.configuration = members
            return RoleReport(configurationID: LogID(5, 2), leader: leader, lastLeaderContact: loop.now)
        }
        return handle
    }

    @Test(
        "A claim of a newer configuration counts only while the member hears no other leader",
        arguments: [NodeID(9), 3])
    func stranger(_ id: NodeID) throws {
        let loop = ManualLoop()
        let hello = Hello(
            cluster: "test", node: id, incarnation: Incarnation(rawValue: 77), bootstrap: nil,
            configuration: LogID(9, 9))
        let (leader, follower) = (try handle(leader: 1, on: loop), try handle(leader: 2, on: loop))
        #expect(leader.admit(hello) != .accepted && follower.admit(hello) != .accepted)
        #expect(try handle(leader: nil, on: loop).admit(hello) == .accepted)
        #expect(try handle(leader: id, on: loop).admit(hello) == .accepted)
        #expect(try handle(8, leader: 2, on: loop).admit(hello) == .accepted, "a node that joins knows no relay yet")
        loop.stall(.seconds(60))
        #expect(leader.admit(hello) != .accepted && follower.admit(hello) == .accepted)
    }

    @Test("A follower that hears its leader takes no term from a witness")
    func witness() throws {
        let beat = HeartbeatRequest(
            term: 9, leader: 3, stream: TermGateTests.stream, round: 1, commit: 0, leaderCommit: 0)
        for (contact, term) in [(Instant.seconds(100), Term(5)), (.seconds(1), Term(9))] {
            let desk = Desk(
                FollowerRules(), term: 5, log: [1, 4], leader: 2, lastContact: contact, configuration: try members())
            desk.begin()
            desk.step([.request(.heartbeat(beat), reply: Path())])
            #expect(desk.summary.hardState.currentTerm == term)
        }
    }

    @Test("A peer's standing comes from the configuration")
    func standing() throws {
        let handle = try handle(leader: 1, on: ManualLoop())
        #expect([2, 3, 9].map { handle.standing(of: $0) } == [.voter, .witness, .stranger])
    }
}
