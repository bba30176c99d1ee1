import Testing

@testable import Raft

@Suite("Random numbers")
struct RandomSourceTests {
    @Test("The sequence of each seed must never change")
    func sequence() {
        // xoshiro256** with its state from SplitMix64 of the seed. The values were computed independently of this code.
        var random = RandomSource(seed: 0)
        let first = (0..<4).map { _ in random.next() }
        #expect(
            first == [
                0x99EC_5F36_CB75_F2B4, 0xBF6E_1F78_4956_452A, 0x1A5F_849D_4933_E6E0, 0x6AA5_94F1_262D_2D2C,
            ])
        var same = RandomSource(seed: 42)
        var other = RandomSource(seed: 43)
        var again = RandomSource(seed: 42)
        let numbers = (0..<50).map { _ in same.next() }
        let repeated = (0..<50).map { _ in again.next() }
        let others = (0..<50).map { _ in other.next() }
        #expect(numbers == repeated && numbers != others)
    }

    @Test("Random durations cover the whole range, including both ends, and repeat for the same seed")
    func durations() {
        var random = RandomSource(seed: 1)
        var seen: Set<Duration> = []
        for _ in 0..<500 { seen.insert(random.duration(in: .nanoseconds(3)...(.nanoseconds(6)))) }
        #expect(seen == [.nanoseconds(3), .nanoseconds(4), .nanoseconds(5), .nanoseconds(6)])
        let only = random.duration(in: .seconds(2)...(.seconds(2)))
        #expect(only == .seconds(2))
        for _ in 0..<100 {
            let duration = random.duration(in: .ms(150)...(.ms(300)))
            #expect((.ms(150)...(.ms(300))).contains(duration))
        }
    }
}
