/// Runs a sequence of work items, at most `jobs` at a time.
///
/// - Parameters:
///   - next: Returns the next item to start, or nil if there is none.
///   - done: Called with each outcome, in the order in which the items finish. It never runs concurrently with itself
///     or with `next`.
func concurrently<Item: Sendable, Outcome: Sendable>(
    _ jobs: Int, next: () -> Item?, _ work: @escaping @Sendable (Item) -> Outcome, done: (Outcome) -> Void
) async {
    await withTaskGroup(of: Outcome.self) { group in
        func startNext() {
            guard let item = next() else { return }
            group.addTask { work(item) }
        }
        for _ in 0..<jobs { startNext() }
        for await outcome in group {
            done(outcome)
            startNext()
        }
    }
}
