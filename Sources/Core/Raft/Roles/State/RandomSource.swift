/// Random numbers that come from one seed, so that a simulation or a replay can repeat them.
///
/// The source in the context of an application or an actor cannot be predicted: it is SipHash-2-4 of a counter, under a secret
/// key. ``init(seed:)`` gives xoshiro256** (Blackman and Vigna), seeded through SplitMix64, whose numbers reveal the next ones.
public struct RandomSource: RandomNumberGenerator, Sendable {
    /// With a key: its two halves, and the counter.
    private var state: (UInt64, UInt64, UInt64, UInt64)
    private var hasKey = false

    /// Creates a source. The same seed always gives the same numbers.
    public init(seed: UInt64) {
        var mixed = seed
        func next() -> UInt64 {
            mixed &+= 0x9E37_79B9_7F4A_7C15
            var z = mixed
            z = (z ^ (z >> 30)) &* 0xBF58_476D_1CE4_E5B9
            z = (z ^ (z >> 27)) &* 0x94D0_49BB_1331_11EB
            return z ^ (z >> 31)
        }
        state = (next(), next(), next(), next())
    }

    /// Uses the hashes of `key` whose first word is 0.
    package init(key: SecretKey) {
        state = (key.low, key.high, 0, 0)
        hasKey = true
    }

    public mutating func next() -> UInt64 {
        if hasKey {
            state.2 &+= 1
            return SecretKey(low: state.0, high: state.1).hash(0, state.2)
        }
        func rotate(_ x: UInt64, _ k: UInt64) -> UInt64 { (x << k) | (x >> (64 - k)) }
        let result = rotate(state.1 &* 5, 7) &* 9
        let t = state.1 << 17
        state.2 ^= state.0
        state.3 ^= state.1
        state.1 ^= state.2
        state.0 ^= state.3
        state.2 ^= t
        state.3 = rotate(state.3, 45)
        return result
    }

    /// Draws a duration from the range, in whole nanoseconds. The result depends only on the state of the source, not
    /// on the platform.
    package mutating func duration(in range: ClosedRange<Duration>) -> Duration {
        let (width, isTooWide) = range.upperBound.attoseconds.subtractingReportingOverflow(range.lowerBound.attoseconds)
        let span = Duration(attoseconds: isTooWide ? .max : width).bounded
        let (seconds, attoseconds) = span.components
        let nanoseconds = UInt64(clamping: seconds) &* 1_000_000_000 &+ UInt64(clamping: attoseconds / 1_000_000_000)
        guard nanoseconds > 0 else { return range.lowerBound }
        return range.lowerBound + .nanoseconds(Int64(clamping: next() % (nanoseconds + 1)))
    }
}
