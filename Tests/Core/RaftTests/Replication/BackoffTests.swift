import Testing

@testable import Raft

@Suite("Backoff")
struct BackoffTests {
    @Test(
        "A pause is random between half a step and the step; steps double to the maximum, and success resets them (R49)"
    )
    func steps() {
        var random = RandomSource(seed: 3)
        var backoff = Backoff(minimum: .ms(20), maximum: .ms(100))
        for step in [20, 40, 80, 100, 100, 100] as [Int64] {
            let pause = backoff.pause(&random)
            #expect((.ms(step) / 2...(.ms(step))).contains(pause))
        }
        backoff.reset()
        let pause = backoff.pause(&random)
        #expect((.ms(10)...(.ms(20))).contains(pause))
    }

    @Test("Nodes that failed at the same moment retry at different moments")
    func jitter() {
        let pauses = (0..<20 as Range<UInt64>).map { seed -> Duration in
            var random = RandomSource(seed: seed)
            var backoff = Backoff(minimum: .ms(20), maximum: .ms(100))
            return backoff.pause(&random)
        }
        #expect(Set(pauses).count > 15)
    }
}
