/// How much longer than usual a node may wait in elections, and for its disk, after what the network and the disk have done
/// to it.
struct PaceBound {
    /// The most by which its election timeouts may be multiplied.
    private(set) var factor: Int64 = 1
    /// Its latest rounds, with the factor at their time.
    private var rounds: [(round: UInt64, isPreVote: Bool, factor: Int64)] = []
    /// When the disk finished its latest writes, and how long each of them took, in nanoseconds.
    private var writes: [(at: Int64, time: Int64)] = []
    private var writingSince: Int64?

    private static let maximumFactor: Int64 = 64

    mutating func asked(round: UInt64, isPreVote: Bool) {
        guard !rounds.contains(where: { $0.round == round }) else { return }
        if rounds.count == 256 { rounds.removeFirst(64) }
        rounds.append((round, isPreVote, factor))
    }

    /// An answer is late if a round of pre-votes has begun after its own. On a closed link that may not show yet.
    mutating func answered(round: UInt64, isOnOpenLink: Bool) {
        guard let at = rounds.lastIndex(where: { $0.round == round }),
            !isOnOpenLink || rounds[(at + 1)...].contains(where: \.isPreVote)
        else { return }
        factor = max(factor, min(rounds[at].factor * 2, Self.maximumFactor))
    }

    /// The node has led a term without committing anything.
    mutating func ledInVain() { factor = min(factor * 2, Self.maximumFactor) }

    /// The node has heard a leader that has committed an entry.
    mutating func restore() { if !rounds.isEmpty || factor > 1 { (factor, rounds) = (1, []) } }

    mutating func look(isWriting: Bool, now: Int64) { writingSince = isWriting ? writingSince ?? now : nil }

    mutating func wrote(now: Int64) {
        if writes.count == 4 { writes.removeFirst() }
        writes.append((now, now - (writingSince ?? now)))
        writingSince = now
    }

    /// How long a leader may wait for a write because its latest ones were slow: four times as long. A write also waits for
    /// the one before it. Nil if a pause has made them look slower than they were.
    func longestWrite(pausedUntil: Int64) -> Int64? {
        guard pausedUntil == 0 || pausedUntil < writes.first?.at ?? 0 else { return nil }
        return 8 * (writes.map(\.time).max() ?? 0)
    }
}
