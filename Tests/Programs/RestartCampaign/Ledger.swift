import RaftActors

/// What the callers of one round were told.
struct Ledger {
    /// The names of the starts and calls that have not ended, by their numbers. A write's number is its token.
    private(set) var open: [Int: String] = [:]
    /// The greatest length in any answer. No later call may see less.
    private(set) var knownCount = 0
    private var lastNumber = 0
    private var tails: Set<Tail> = []
    private var acknowledged: Set<Int> = []
    /// The tokens of the writes that may or may not be applied.
    private var uncertain: Set<Int> = []
    private var counts: [String: Int] = [:]

    var hasAcknowledgedWrite: Bool { !acknowledged.isEmpty }

    var summary: String { counts.sorted { $0.key < $1.key }.map { "\($0.key) \($0.value)" }.joined(separator: ", ") }

    mutating func begin(_ name: String) -> Int {
        lastNumber += 1
        open[lastNumber] = name
        return lastNumber
    }

    mutating func end(_ number: Int, as result: String? = nil) {
        open[number] = nil
        if let result { counts[result, default: 0] += 1 }
    }

    mutating func record(_ tail: Tail, atLeast count: Int) {
        if tail.count < count { fail("a call has seen \(tail), but must see at least \(count) tokens") }
        tails.insert(tail)
        knownCount = max(knownCount, tail.count)
    }

    mutating func acknowledge(_ token: Int) { acknowledged.insert(token) }

    mutating func doubt(_ token: Int) { uncertain.insert(token) }

    /// Compares all answers with a list that was read after the last call.
    func check(_ tokens: [Int]) {
        if Set(tokens).count < tokens.count { fail("a write was applied twice: \(tokens)") }
        for token in tokens where !acknowledged.contains(token) && !uncertain.contains(token) {
            fail("write \(token) was applied, but its error said that nothing had happened")
        }
        for tail in tails where tail != Tail(of: tokens.prefix(tail.count)) {
            fail("a call has seen \(tail), but the final list has \(Tail(of: tokens.prefix(tail.count)))")
        }
    }
}
