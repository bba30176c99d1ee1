import TestSupport
import Testing

@testable import Raft

@Suite("An outvoted state is replaced")
struct StateRepairTests {
    @Test(
        "A member takes the leader's state, also the second time, and never returns to its own wrong snapshot",
        arguments: [false, true])
    func replaced(leads: Bool) throws {
        let lab = try FloorLab()
        for total: Int64 in [6, 7] {
            let leader = try lab.leader()
            let id: NodeID = leads ? leader.status.id : leader.status.id == 1 ? 2 : 1
            let node = try #require(lab.nodes[id])
            let verdicts = Locked<[Bool]>([])
            node.gate.onVerdict { verdict in verdicts.withLock { $0.append(verdict) } }
            lab.falsify(id)
            leader.propose(.init(1), options: ProposalOptions()) { _ in }
            try lab.wait { lab.read(id) == total + 100 }
            node.triggerSnapshot { #expect($0.failure == nil) }
            try lab.wait { node.gate.isOutvoted }
            #expect(lab.read(id) == nil && lab.read(id, .linearizable) == nil)
            #expect(try lab.firstAnswer(of: id) == total)
            try lab.add(0)
            #expect(verdicts.withLock { $0 } == [true, false])
            lab.stop(id)
            try lab.start(id)
            #expect(try lab.firstAnswer(of: id) == total)
        }
    }

    @Test("A member that restarts as outvoted makes no snapshot, still votes, and heals from the only other member")
    func restarted() throws {
        let lab = try FloorLab()
        lab.falsify(3)
        lab.nodes[3]?.triggerSnapshot { _ in }
        lab.loop.run()
        for id: NodeID in [3, 2, 1] { lab.stop(id) }
        try lab.start(3, past: .outvoted)
        let code = Locked<RaftError.Code?>(nil)
        lab.nodes[3]?.triggerSnapshot { result in code.withLock { $0 = result.failure?.code } }
        #expect(lab.read(3) == nil && code.withLock { $0 } == .snapshotFailed)
        try lab.start(1)
        #expect(try lab.firstAnswer(of: 3) == 5)
    }

    @Test("An outvoted member that alone has the newest entries leads only to pass them on")
    func longestLog() throws {
        let lab = try FloorLab()
        lab.stop(1)
        try lab.add(2)
        for id: NodeID in [2, 3] { lab.stop(id) }
        try lab.start(3, past: .outvoted)
        try lab.start(1)
        #expect(try lab.firstAnswer(of: 3) == 7)
    }

    @Test("Where only a majority decides, the members keep three different states")
    func tie() throws {
        let lab = try FloorLab()
        for id: NodeID in [2, 3, 3] { lab.falsify(id) }
        for _ in 0..<8 { try lab.add(0) }
        #expect([1, 2, 3].map { lab.read($0) } == [5, 105, 205])
    }

    @Test("Only a majority of the voters outvotes, and never one member alone")
    func majority() {
        var states = StateComparison()
        for (member, value) in [(1, 5), (2, 5), (3, 6)] as [(NodeID, UInt64)] {
            _ = states.note(StateDigest(index: 9, value: value), of: member)
        }
        #expect(states.losingDigest(of: 3, .init(voters: [1, 2, 3], leader: 1)) == StateDigest(index: 9, value: 6))
        #expect(states.losingDigest(of: 1, .init(voters: [1, 2, 3], leader: 1)) == nil)
        #expect(states.losingDigest(of: 3, .init(voters: [1, 2, 3, 4, 5], leader: 1)) == nil)
        let alone = StateComparison.Jury(voters: [3], leader: 3)
        #expect(states.losingDigest(of: 3, alone) == nil && states.losingDigest(of: 1, alone) == nil)
    }
}
