import Raft
import RaftProtocol
import TestSupport
import Testing

@testable import RaftRouting

@Suite("Which calls travel together")
struct LaneRulesTests {
    private typealias Rules = LaneRules<Int>

    /// Four calls are on their way, as batches 1 to 4, until second 2.
    private func busy() -> Rules {
        var rules = Rules(attemptTimeout: .seconds(2))
        for call in 1...4 { #expect(rules.add(call)?.batch?.calls == [call]) }
        return rules
    }

    @Test("The first calls wait for nothing, and those that arrive meanwhile are the next batch")
    func nextBatch() throws {
        var rules = busy()
        for call in 5...9 { #expect(rules.add(call) == nil) }
        let batch = try #require(rules.end(2, .answered, now: .seconds(1)).batch)
        #expect(batch.calls == [5, 6, 7, 8, 9] && batch.deadline == .seconds(3))
        #expect(rules.add(10, now: .seconds(1)) == nil)
        for number in [1, 3, 4] { #expect(rules.end(number, .answered, now: .seconds(1)).batch == nil) }
        #expect(rules.end(batch.number, .answered, now: .seconds(1)).batch?.calls == [10])
    }

    /// Only batch 5 is on its way, with four calls, from second 0 until second 2.
    private func inRound() -> Rules {
        var rules = busy()
        for call in 5...8 { _ = rules.add(call) }
        for number in 1...4 { _ = rules.end(number, .answered, now: .zero) }
        return rules
    }

    @Test("After a round, the next batch leaves once as many calls have come, or the time for that is over")
    func gathering() {
        var rules = inRound()
        #expect(rules.beginGathering(after: 5, now: .milliseconds(8)) == .milliseconds(1))
        for call in 9...11 { #expect(rules.add(call) == nil) }
        var timedOut = rules
        #expect(timedOut.end(5, .answered, now: .milliseconds(9)).batch?.calls == [9, 10, 11])
        #expect(rules.add(12)?.batch?.calls == [9, 10, 11, 12])
        #expect(rules.add(13) == nil)
        #expect(rules.end(5, .answered, now: .milliseconds(9)).batch == nil)
    }

    @Test("A lane gathers calls only briefly, never beyond a deadline, and not after a small batch")
    func gatheringLimits() {
        let times = [1000, 1992, 2000, 2500].map { (now: Int) -> Duration? in
            var rules = inRound()
            return rules.beginGathering(after: 5, now: .milliseconds(now))
        }
        #expect(times == [Rules.longestGathering, .milliseconds(1), nil, nil])
        var rules = busy()
        #expect(rules.beginGathering(after: 1, now: .seconds(1)) == nil)
    }

    @Test("Far from the node, more calls leave at once")
    func distant() {
        var rules = Rules(attemptTimeout: .seconds(2))
        rules.roundTrip = .milliseconds(50)
        #expect((1...100).count { rules.add($0) != nil } == 64)
    }

    @Test("A full batch does not wait, and a large call joins none")
    func sizes() {
        var rules = busy()
        let largest = rules.maximumCallBytes
        #expect(rules.add(5, byteCount: largest) == nil)
        #expect(rules.add(6, byteCount: largest + 1)?.alone == [6])
        #expect(rules.add(7, byteCount: largest)?.batch?.calls == [5, 7])
        let counts = (1...600).compactMap { rules.add($0)?.batch?.calls.count }
        #expect(counts == [ClientMethods.maximumBatchCount, ClientMethods.maximumBatchCount])
    }

    @Test("A call with little time neither waits for others nor cuts their attempt short")
    func deadlines() {
        var rules = busy()
        #expect(rules.add(5, deadline: .seconds(1))?.alone == [5])
        for (call, deadline) in [(6, 2100), (7, 3000), (8, 10_000)] {
            #expect(rules.add(call, deadline: .milliseconds(deadline)) == nil)
        }
        let departure = rules.end(1, .answered, now: .milliseconds(1500))
        #expect(departure.alone == [6] && departure.batch?.calls == [7, 8])
        #expect(departure.batch?.deadline == .seconds(3))
        var idle = Rules(attemptTimeout: .seconds(2))
        #expect(idle.add(1, deadline: .zero)?.alone == [1])
    }

    @Test("A cancelled call is not sent, unless it has left")
    func removal() {
        var rules = busy()
        for call in 5...6 { _ = rules.add(call) }
        #expect([5, 5, 1].map { call in rules.remove { $0 == call } } == [true, false, false])
        #expect(rules.end(1, .answered, now: .zero).batch?.calls == [6])
    }

    @Test("After a failure the waiting calls go alone")
    func failures() {
        var rules = busy()
        _ = rules.add(5)
        #expect(rules.end(1, .failed, now: .zero).alone == [5])
        #expect(rules.add(6)?.batch?.calls == [6])
    }

    @Test("Writes of keys wait for the connection's next turn, and never for another batch")
    func turns() {
        var rules = Rules(.turns, attemptTimeout: nil)
        for first in [1, 11, 21] {
            #expect(rules.add(first)?.needsTurn == true)
            for call in first + 1..<first + 10 { #expect(rules.add(call) == nil) }
            #expect(rules.depart(.zero).batch?.calls == Array(first..<first + 10))
        }
        #expect(rules.depart(.zero).batch == nil)
    }

    @Test("Calls that cannot be repeated get all their time, and share a batch only with nearly equal deadlines")
    func unrepeatable() throws {
        var rules = Rules(.turns, attemptTimeout: nil)
        _ = rules.add(1, deadline: .milliseconds(5000))
        _ = rules.add(2, deadline: .milliseconds(5003))
        let later = rules.add(3, deadline: .milliseconds(5011))
        #expect(later?.batch?.calls == [1, 2] && later?.batch?.deadline == .milliseconds(5003))
        #expect(later?.needsTurn == true)
        #expect(rules.add(4, deadline: .seconds(1))?.batch?.calls == [3])
        #expect(rules.depart(.seconds(1)).alone == [4])
    }

    @Test("A write bypasses the lane while few or very many are on their way, or if it is large")
    func bypass() {
        var rules = Rules(.turns, attemptTimeout: nil)
        func bypasses(_ byteCount: Int = 10) -> Bool { rules.beginBypass(byteCount: byteCount) }
        #expect((1...5).map { _ in bypasses() } == [true, true, true, true, false])
        rules.endBypass()
        #expect([bypasses(), bypasses(), bypasses(5000)] == [true, false, true])
        for call in 0..<Rules.maximumSentCount { _ = rules.add(call) }
        #expect(bypasses())
        _ = rules.end(1, .answered, now: .zero)
        #expect(!bypasses())
    }

    @Test("Whatever happens, each call leaves once, and none is held beyond its deadline", arguments: 1...20)
    func invariant(seed: UInt64) {
        var (random, rules) = (RandomSource(seed: seed), Rules(attemptTimeout: .seconds(2)))
        func draw(_ count: Int) -> Int { Int(random.next() % UInt64(count)) }
        var (now, deadlines): (Duration, [Int: Duration]) = (.zero, [:])
        var ends: [(time: Duration, number: Int)] = []
        func leave(_ departure: Rules.Departure?) {
            for call in departure?.alone ?? [] { #expect(deadlines.removeValue(forKey: call) ?? .seconds(-1) >= now) }
            guard let batch = departure?.batch else { return }
            for call in batch.calls { #expect(deadlines.removeValue(forKey: call) ?? .seconds(-1) >= batch.deadline) }
            #expect(batch.deadline > now)
            ends.append(
                (draw(9) == 0 ? batch.deadline : min(batch.deadline, now + .milliseconds(draw(50))), batch.number))
        }
        func pass(to time: Duration) {
            while let next = ends.min(by: { $0.time < $1.time }), next.time <= time {
                ends.removeAll { $0.number == next.number }
                now = next.time
                if let time = rules.beginGathering(after: next.number, now: now) {
                    ends.append((now + time, next.number))
                    continue
                }
                leave(rules.end(next.number, draw(20) == 0 ? .failed : .answered, now: now))
            }
            now = time
        }
        for call in 1...1000 {
            pass(to: now + .milliseconds(draw(8)))
            let deadline = now + .milliseconds([0, 20, 1000, 2500, 10_000, 10_000][draw(6)])
            deadlines[call] = deadline
            leave(rules.add(call, byteCount: draw(10) == 0 ? draw(20_000) : 10, deadline: deadline, now: now))
            let other = call - draw(5)
            if draw(10) == 0, rules.remove(where: { $0 == other }) {
                #expect(deadlines.removeValue(forKey: other) != nil)
            }
        }
        pass(to: now + .seconds(100))
        #expect(deadlines.isEmpty)
    }
}

extension LaneRules<Int> {
    fileprivate mutating func add(
        _ call: Int, byteCount: Int = 10, deadline: Duration = .seconds(10), now: Duration = .zero, _: Void = ()
    ) -> Departure? { add(call, byteCount: byteCount, deadline: deadline, now: now) }
}
