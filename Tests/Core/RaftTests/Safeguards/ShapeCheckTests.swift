import TestSupport
import Testing

@testable import Raft

@Suite("A program and the types that its cluster has recorded")
struct ShapeCheckTests {
    private enum Status: Int, Codable { case open, paid }
    private enum Inserted: Int, Codable { case draft, open, paid }
    private enum Appended: Int, Codable { case open, paid, draft }

    private func build(_ status: Any.Type, accepts: Bool = false) -> SealLab.Build {
        let outline = ReleaseOutline(version: 0, build: "", start: .init()) { $0.add(status, as: "the state") }
        return SealLab.Build(acceptsChangedReplay: accepts, shapes: ShapeCheck(outline) { _ in })
    }

    private func cluster() throws -> SealLab {
        let lab = try SealLab(Array(repeating: build(Status.self), count: 3))
        try lab.claim()
        lab.pass(.seconds(1))
        return lab
    }

    @Test("It is refused if the log or the leader's snapshot is of other types", arguments: [false, true])
    func refused(bySnapshot: Bool) throws {
        let lab = try cluster()
        lab.kill(3)
        if bySnapshot {
            try lab.claim()
            _ = try lab.result { lab.nodes[1]?.triggerSnapshot(completion: $0) }.get()
            lab.pass(.seconds(5))
        }
        try lab.start(3, build(Inserted.self))
        lab.pass(.seconds(3))
        #expect(lab.nodes[3]?.status.stopReason?.message.contains("paid has the raw value 2 instead of 1") == true)
        try lab.restart(3, build(Appended.self))
        #expect(try lab.allKeepLedger())
    }

    @Test("Its start is refused by a snapshot, as after a restore")
    func restored() throws {
        let lab = try cluster()
        _ = try lab.result { lab.nodes[3]?.triggerSnapshot(completion: $0) }.get()
        lab.kill(3)
        #expect(try lab.start(3, build(Inserted.self), mayFail: true)?.message.contains("raw value") == true)
        try lab.restart(3, build(Inserted.self, accepts: true))
        #expect(try lab.allKeepLedger())
    }

    @Test("Only the last shapes in the log count")
    func replaced() throws {
        let lab = try cluster()
        for id: NodeID in [1, 2, 3] { lab.kill(id) }
        for id: NodeID in [1, 2, 3] { try lab.start(id, build(Inserted.self, accepts: true)) }
        lab.pass(.seconds(10))
        try lab.restart(3, build(Inserted.self))
        lab.pass(.seconds(3))
        #expect(try lab.nodes[3]?.status.stopReason == nil && lab.allKeepLedger())
    }

    @Test("Shapes are logged once, and those of an accepted change stop no earlier member")
    func rollout() throws {
        let lab = try cluster()
        let before = try #require(lab.leader).status.last.index
        try lab.lead(2)
        lab.pass(.seconds(3))
        #expect(lab.leader?.status.last.index == before.next)
        try lab.restart(3, build(Inserted.self, accepts: true))
        lab.pass(.seconds(1))
        try lab.lead(3)
        lab.pass(.seconds(3))
        #expect(lab.leader?.status.last.index == before.advanced(by: 3))
        #expect(try lab.allKeepLedger())
    }
}
