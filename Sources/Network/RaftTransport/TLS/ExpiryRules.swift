/// Decides when to warn about an approaching expiry: once for each level.
struct ExpiryRules {
    private var levels: [Validity: Int] = [:]

    /// Returns those that have reached a new level.
    mutating func check(_ all: [Validity], now: Int64) -> [Validity] {
        defer { levels = Dictionary(all.map { ($0, $0.level(now: now)) }, uniquingKeysWith: max) }
        return all.filter { $0.level(now: now) > levels[$0, default: 0] }
    }
}
