internal import DequeModule

/// Linearizable reads that do not write to the log (ReadIndex, dissertation §6.4). All waiting reads share one round of
/// heartbeats, which proves that this node still led *after* they arrived.
struct PendingReads: Sendable {
    enum Reader: Sendable {
        case caller(PendingCall)
        /// A follower or learner that asks on behalf of its own readers.
        case peer(any ReplyPath, UInt64)

        var isSettled: Bool { if case .caller(let call) = self { call.isSettled } else { false } }
    }
    private var waiting: [(reader: Reader, mayUseLease: Bool)] = []
    /// The rounds that were begun for reads and are not confirmed yet, in order.
    private var underWay: Deque<(round: UInt64, index: LogIndex, readers: [Reader])> = []
    private var begunAt: Instant = .zero
    /// When the next round may begin for the waiting reads, if that is not only when another one is confirmed.
    private(set) var nextRoundAt: Instant?
    /// The latest round. Every heartbeat carries its number.
    private(set) var round: UInt64 = 0

    var isEmpty: Bool { waiting.isEmpty && underWay.isEmpty }
    /// Whether a round for reads is not confirmed yet.
    var isUnderWay: Bool { !underWay.isEmpty }
    var count: Int { waiting.count + underWay.reduce(0) { $0 + $1.readers.count } }
    var hasLeaseReaders: Bool { waiting.contains { $0.mayUseLease } }

    mutating func add(_ reader: Reader, mayUseLease: Bool = false) { waiting.append((reader, mayUseLease)) }

    /// Begins a new round. Heartbeats sent from here on belong to it.
    mutating func nextRound() { round += 1 }

    /// Begins a round for all waiting reads, if none is in progress or the last one began long enough ago. Returns
    /// whether heartbeats must be sent.
    ///
    /// - Parameter spacing: The time between two rounds that overlap; nil if they never do.
    /// - Parameter commitIndex: Covers everything that was committed before these reads arrived. The leader must have
    ///   committed an entry of its own term, or it may not know all of that (Raft §8).
    mutating func beginReadRound(commitIndex: LogIndex, spacing: Duration?, now: Instant) -> Bool {
        nextRoundAt = nil
        guard !waiting.isEmpty else { return false }
        if !underWay.isEmpty {
            guard let spacing else { return false }
            guard now - begunAt >= spacing else {
                nextRoundAt = begunAt + spacing
                return false
            }
        }
        nextRound()
        begunAt = now
        underWay.append((round, commitIndex, waiting.map(\.reader)))
        waiting = []
        return true
    }

    /// Notes that a quorum has answered the heartbeats of `round`. Returns the reads that may be served, and the index
    /// that must be applied first.
    mutating func confirm(round: UInt64) -> (readers: [Reader], index: LogIndex)? {
        guard let oldest = underWay.first, oldest.round <= round else { return nil }
        underWay.removeFirst()
        return (oldest.readers, oldest.index)
    }

    /// Removes and returns the reads that accept a lease and are not part of a round yet.
    mutating func takeLeaseReaders() -> [Reader] {
        defer { waiting.removeAll { $0.mayUseLease } }
        return waiting.filter(\.mayUseLease).map(\.reader)
    }

    mutating func removeSettled() { waiting.removeAll { $0.reader.isSettled } }

    mutating func takeAll() -> [Reader] {
        defer {
            waiting = []
            underWay = []
            nextRoundAt = nil
        }
        return underWay.flatMap(\.readers) + waiting.map(\.reader)
    }
}
