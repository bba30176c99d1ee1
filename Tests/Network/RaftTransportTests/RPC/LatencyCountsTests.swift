import Testing

@testable import RaftTransport

@Suite("Counts of latencies")
struct LatencyCountsTests {
    @Test(
        "A percentile is never too low, and at most a quarter too high",
        arguments: [0, 3, 16, 17, 100, 900, 1000, 12_345, 1_000_000, 29_000_000])
    func precision(microseconds: Int) throws {
        let time = Duration.microseconds(microseconds)
        var counts = LatencyCounts()
        counts.record(time)
        let found = try #require(counts.percentile(0.99))
        #expect(found >= time && found <= time + max(time / 4, .nanoseconds(4096)))
    }

    @Test("The difference of two counts has only the latencies in between")
    func difference() throws {
        var before = LatencyCounts()
        before.record(.seconds(1))
        var after = before
        for _ in 0..<99 { after.record(.milliseconds(1)) }
        let between = after.since(before)
        #expect(between.count == 99)
        #expect(try #require(between.percentile(1)) < .milliseconds(2))
        #expect(try #require(after.percentile(0.99)) < .milliseconds(2))
        #expect(try #require(after.percentile(1)) >= .seconds(1))
        var sum = between
        sum.add(before)
        #expect(sum == after)
    }

    @Test("Without latencies there is no percentile, and what another node sends cannot grow without limit")
    func limits() {
        #expect(LatencyCounts().percentile(0.5) == nil)
        #expect(LatencyCounts(classes: [1, 0, 0]).classes == [1])
        #expect(LatencyCounts(classes: Array(repeating: 1, count: 1000)).classes.count == 88)
        var slow = LatencyCounts()
        slow.record(.seconds(1_000_000_000_000))
        slow.record(.seconds(-1))
        #expect(slow.classes.count == 88 && slow.classes[0] == 1)
    }
}
