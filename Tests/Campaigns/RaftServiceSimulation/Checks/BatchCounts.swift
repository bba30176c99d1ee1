/// What has happened to a client's batches, as far as their responses show it.
struct BatchCounts {
    /// Some commands were applied, and the leader had no room for others.
    private(set) var splitCount = 0
    /// Some commands were applied, and the answer was lost, so that the client repeats them.
    private(set) var repeatedCount = 0
    /// Some commands were applied, and the node lost its leadership before the others were committed.
    private(set) var cutCount = 0

    var hasAllCases: Bool { min(splitCount, repeatedCount, cutCount) > 0 }

    /// Returns whether the answer is lost. The first that counts always is, because some runs have very few.
    mutating func note(_ results: [Result<[UInt8], RPCStatus>], isLost: Bool) -> Bool {
        guard results.count > 1, results.contains(where: { $0.failure == nil }) else { return isLost }
        let codes = results.compactMap { $0.failure?.detail?.code }
        if codes.contains(RaftError.Code.overloaded.description) { splitCount += 1 }
        if codes.contains(RaftError.Code.outcomeUnknown.description) { cutCount += 1 }
        guard isLost || repeatedCount == 0 else { return false }
        repeatedCount += 1
        return true
    }
}
