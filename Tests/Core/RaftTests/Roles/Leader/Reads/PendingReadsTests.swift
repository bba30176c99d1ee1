import Testing

@testable import Raft

@Suite("Pending reads")
struct PendingReadsTests {
    @Test(
        "Waiting reads share a round and the commit index at its start; later reads wait for the next"
    )
    func rounds() throws {
        var reads = PendingReads()
        let early = reads.beginReadRound(commitIndex: 3, spacing: nil, now: .zero)
        #expect(!early && reads.round == 0 && reads.isEmpty, "no reads, no round")
        reads.add(.caller(PendingCall()))
        reads.add(.caller(PendingCall()))
        let first = reads.beginReadRound(commitIndex: 5, spacing: nil, now: .zero)
        #expect(first && reads.round == 1)
        reads.add(.caller(PendingCall()))
        let second = reads.beginReadRound(commitIndex: 9, spacing: nil, now: .zero)
        #expect(!second && reads.round == 1, "one round at a time")
        #expect(reads.count == 3)
        let nothing = reads.confirm(round: 0)
        #expect(nothing == nil)
        let served = reads.confirm(round: 1)
        #expect(served?.readers.count == 2 && served?.index == 5)
        let again = reads.confirm(round: 1)
        #expect(again == nil)
        let third = reads.beginReadRound(commitIndex: 9, spacing: nil, now: .zero)
        #expect(third && reads.round == 2)
        let last = reads.confirm(round: 7)
        #expect(last?.readers.count == 1 && last?.index == 9)
        #expect(reads.isEmpty)
    }

    @Test("With a spacing, rounds overlap, and each read belongs to the first round that began after it arrived")
    func overlapping() {
        var reads = PendingReads()
        func begin(_ now: Instant, _ commit: LogIndex) -> Bool {
            reads.beginReadRound(commitIndex: commit, spacing: .ms(5), now: now)
        }
        reads.add(.caller(PendingCall()))
        #expect(begin(.ms(100), 5) && reads.nextRoundAt == nil)
        reads.add(.caller(PendingCall()))
        reads.add(.caller(PendingCall()))
        #expect(!begin(.ms(103), 6) && reads.nextRoundAt == .ms(105))
        #expect(begin(.ms(105), 7) && reads.nextRoundAt == nil && reads.round == 2)
        #expect(!begin(.ms(200), 8) && reads.nextRoundAt == nil, "nobody waits")
        reads.add(.caller(PendingCall()))
        #expect(begin(.ms(200), 8) && reads.count == 4)
        let first = reads.confirm(round: 1)
        #expect(first?.readers.count == 1 && first?.index == 5)
        let early = reads.confirm(round: 1)
        #expect(early == nil, "this proves nothing for the reads of round 2")
        let (second, third) = (reads.confirm(round: 3), reads.confirm(round: 3))
        #expect(second?.readers.count == 2 && second?.index == 7 && third?.readers.count == 1 && third?.index == 8)
        #expect(reads.isEmpty)
    }

    @Test("When one of several rounds is confirmed, the next may begin only after the spacing")
    func afterConfirmation() {
        var reads = PendingReads()
        for now in [100, 105] as [Int64] {
            reads.add(.caller(PendingCall()))
            _ = reads.beginReadRound(commitIndex: 1, spacing: .ms(5), now: .ms(now))
        }
        reads.add(.caller(PendingCall()))
        _ = reads.confirm(round: 1)
        let tooSoon = reads.beginReadRound(commitIndex: 1, spacing: .ms(5), now: .ms(106))
        #expect(!tooSoon && reads.nextRoundAt == .ms(110))
        _ = reads.confirm(round: 2)
        let alone = reads.beginReadRound(commitIndex: 1, spacing: .ms(5), now: .ms(107))
        #expect(alone, "no other round is under way")
        let all = reads.takeAll()
        #expect(all.count == 1 && reads.isEmpty && reads.nextRoundAt == nil)
    }

    @Test("All waiting reads are returned at the end, in a round or not")
    func ends() {
        var reads = PendingReads()
        reads.add(.caller(PendingCall()))
        _ = reads.beginReadRound(commitIndex: 1, spacing: nil, now: .zero)
        reads.add(.caller(PendingCall()))
        let all = reads.takeAll()
        #expect(all.count == 2 && reads.isEmpty)
    }

    @Test("Reads that accept a lease can be served before others; a round serves all")
    func leases() {
        var reads = PendingReads()
        reads.add(.caller(PendingCall()))
        reads.add(.caller(PendingCall()), mayUseLease: true)
        #expect(reads.hasLeaseReaders)
        let leased = reads.takeLeaseReaders()
        #expect(leased.count == 1 && reads.count == 1 && !reads.hasLeaseReaders)
        reads.add(.caller(PendingCall()), mayUseLease: true)
        _ = reads.beginReadRound(commitIndex: 1, spacing: nil, now: .zero)
        #expect(!reads.hasLeaseReaders && reads.count == 2)
        reads.nextRound()
        #expect(reads.round == 2)
        let served = reads.confirm(round: 2)
        #expect(served?.readers.count == 2, "a later round proves as much")
    }

    @Test("Settled calls make room for others")
    func room() {
        var reads = PendingReads()
        let call = PendingCall()
        reads.add(.caller(call))
        reads.add(.peer(Path(), 7))
        call.fail(RaftError(.cancelled, ""))
        reads.removeSettled()
        #expect(reads.count == 1)
    }
}
