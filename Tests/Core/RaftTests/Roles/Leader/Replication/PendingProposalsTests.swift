import Testing

@testable import Raft

@Suite("Pending proposals")
struct PendingProposalsTests {
    @Test("They are taken in order of index, each once, together with their byte count")
    func takes() {
        var proposals = PendingProposals()
        let calls = (0..<4).map { _ in PendingCall() }
        for (offset, call) in calls.enumerated() {
            proposals.add(call, at: LogIndex(UInt64(10 + 2 * offset)), bytes: 100)
        }
        #expect(proposals.byteCount == 400)
        let none = proposals.take(through: 9)
        #expect(none.isEmpty)
        let taken = proposals.take(through: 13)
        #expect(
            taken.map(\.index) == [10, 12]
                && taken.map { ObjectIdentifier($0.call) } == calls[..<2].map(ObjectIdentifier.init))
        #expect(proposals.byteCount == 200 && !proposals.isEmpty)
        let rest = proposals.takeAll()
        #expect(rest.map(ObjectIdentifier.init) == calls[2...].map(ObjectIdentifier.init))
        #expect(proposals.isEmpty && proposals.byteCount == 0)
    }
}
