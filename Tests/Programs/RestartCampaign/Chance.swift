import Synchronization

/// The random choices of all tasks, from one seed (SplitMix64).
enum Chance {
    private static let state = Atomic<UInt64>(0)

    static func seed(_ seed: Int) { state.store(UInt64(truncatingIfNeeded: seed), ordering: .relaxed) }

    static func number(below limit: Int) -> Int {
        var bits = state.wrappingAdd(0x9E37_79B9_7F4A_7C15, ordering: .relaxed).newValue
        bits = (bits ^ (bits >> 30)) &* 0xBF58_476D_1CE4_E5B9
        bits = (bits ^ (bits >> 27)) &* 0x94D0_49BB_1331_11EB
        return Int((bits ^ (bits >> 31)) % UInt64(limit))
    }

    static func oneIn(_ count: Int) -> Bool { number(below: count) == 0 }

    /// Each power of two down to a thousandth of `limit` is equally likely, so that every phase of a call is met.
    static func duration(upTo limit: Duration) -> Duration {
        limit * (500 + number(below: 500)) / (1000 << number(below: 10))
    }

    /// Runs `body`, and in a quarter of the cases cancels it within `limit`.
    static func mayCancel(within limit: Duration, _ body: @escaping @Sendable () async -> Void) async {
        guard oneIn(4) else { return await body() }
        await withTaskGroup { tasks in
            tasks.addTask { await body() }
            tasks.addTask { try? await Task.sleep(for: duration(upTo: limit)) }
            await tasks.next()
            tasks.cancelAll()
        }
    }
}
