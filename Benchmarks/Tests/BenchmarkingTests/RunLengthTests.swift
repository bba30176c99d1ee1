import Benchmarking
import Testing

@Suite("The length of a run")
struct RunLengthTests {
    @Test("A run that was too short is repeated, and the next one starts with enough calls")
    func repetition() {
        var length = RunLength(seconds: 8, minimumCount: 100)
        var counts: [Int] = []
        func run(_ count: Int) -> Double {
            counts.append(count)
            return 1000
        }
        for _ in 1...2 { _ = length.run(rate: { $0 }, run) }
        #expect(counts == [100, 9601, 9601])
    }
}
