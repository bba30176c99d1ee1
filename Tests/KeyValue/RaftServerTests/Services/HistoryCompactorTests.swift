import RaftKeyValue
import Testing

@testable import RaftServer

@Suite("The rules for compacting the history")
struct HistoryCompactorTests {
    private func measurement(_ seconds: Int, _ applied: UInt64, _ compacted: UInt64 = 0, bytes: Int = 0)
        -> HistoryCompactionRules.Measurement
    {
        .init(now: .seconds(seconds), applied: applied, compacted: compacted, historyBytes: bytes)
    }

    @Test("Once an eighth more revisions than the limit exist, the history is compacted to the limit")
    func count() {
        var rules = HistoryCompactionRules(HistoryLimits(maximumRevisions: 800))
        #expect(rules.compaction(measurement(0, 900)) == nil)
        #expect(rules.compaction(measurement(5, 901)) == 101)
        #expect(rules.compaction(measurement(10, 1000, 101)) == nil)
        #expect(rules.compaction(measurement(15, 1002, 101)) == 202)
        // This state follows a snapshot that was compacted further than the entries applied here.
        #expect(rules.compaction(measurement(20, 50, 101)) == nil)
    }

    @Test(
        "A compaction is an entry itself, but never causes the next one", arguments: [1, 5, 20, 800] as [UInt64])
    func rest(maximum: UInt64) {
        var rules = HistoryCompactionRules(HistoryLimits(maximumRevisions: maximum))
        var (applied, compacted, compactions): (UInt64, UInt64, Int) = (5000, 0, 0)
        for look in 0..<100 {
            guard let target = rules.compaction(measurement(look, applied, compacted)) else { continue }
            (applied, compacted, compactions) = (applied + 1, target, compactions + 1)
        }
        #expect(compactions == 1)
        #expect(applied - compacted == maximum + 1)
    }

    @Test("Above the byte limit half of the revisions are removed, and more at the next check if necessary")
    func bytes() {
        var rules = HistoryCompactionRules(HistoryLimits(maximumBytes: 1000))
        #expect(rules.compaction(measurement(0, 100, 20, bytes: 1000)) == nil)
        #expect(rules.compaction(measurement(5, 100, 20, bytes: 1001)) == 60)
        #expect(rules.compaction(measurement(10, 100, 60, bytes: 1001)) == 80)
        #expect(rules.compaction(measurement(15, 100, 99, bytes: 1001)) == 100)
        #expect(rules.compaction(measurement(20, 100, 100, bytes: 1001)) == nil)
    }

    @Test("Revisions older than the maximum age are removed soon after, but never earlier")
    func age() {
        var rules = HistoryCompactionRules(HistoryLimits(maximumAge: .seconds(320)))
        var compacted: UInt64 = 0
        for second in stride(from: 0, through: 2000, by: 5) {
            // One revision per second.
            if let target = rules.compaction(measurement(second, UInt64(second), compacted)) {
                #expect(target > compacted)
                compacted = target
            }
            #expect(Int(compacted) <= max(0, second - 320), "removed too early")
            #expect(second < 400 || Int(compacted) >= second - 320 - 20, "removed too late")
        }
    }

    @Test("The limits rest while a client compacts, up to a size, and apply again when it has stopped")
    func client() {
        var rules = HistoryCompactionRules(HistoryLimits(maximumRevisions: 10, maximumBytes: 100), clientBytes: 5000)
        func compaction(_ hours: Double, sign: UInt64, bytes: Int = 1000) -> UInt64? {
            rules.compaction(
                .init(now: .seconds(hours * 3600), applied: 1000, compacted: 0, historyBytes: bytes, clientSign: sign))
        }
        #expect(compaction(0, sign: 0) == 990)
        #expect(compaction(1, sign: 5) == nil && compaction(2.5, sign: 6) == nil && compaction(4, sign: 6) == nil)
        #expect(compaction(4, sign: 6, bytes: 5001) == 500)
        #expect(compaction(4.5, sign: 6) == 990)
    }

    @Test("The history fits the smallest voter, even while a client compacts it", arguments: [0, 1000] as [UInt64])
    func smallestVoter(room: UInt64) {
        var rules = HistoryCompactionRules(HistoryLimits(), clientBytes: 1 << 30)
        var found = measurement(0, 100, 20, bytes: 1000)
        found.clientSign = 20
        found.quotas = [MemberQuota(member: 2, byteCount: room == 0 ? 2000 : 10, historyBytes: room)]
        #expect(rules.compaction(found) == nil)
        found.historyBytes += 1
        #expect(rules.compaction(found) == 60)
    }
}
