internal import Raft

/// Knows when leases have last started again. It reads only the terms and times of entries, so all members agree. Pure.
///
/// While a lease is set, the leader leaves no pause between entries above a quarter of its duration. A pause of twice that
/// length thus means that the cluster could not write, or that the clocks have jumped. Nobody could renew the lease then.
///
/// A restart moves no timer. A lease that comes up at its old time is moved then, so an election costs nothing per lease.
/// Replays depend on these rules, so they must never change.
struct LeaseClock: Codable, Sendable {
    /// Leases with similar durations count alike. Those of rank `n` last at least 2^n times this long, except for rank 0.
    private static let unit: Int64 = 2_000_000_000
    private static let rankCount = rank(of: .max) + 1

    /// That of the last entry.
    private var term: UInt64
    /// By rank. The short pause that restarts a short lease must not keep a long one from ever ending.
    private var restarts: [Int64] = []

    init(term: Term) { self.term = term.rawValue }

    /// - Parameter lease: its duration in nanoseconds.
    static func rank(of lease: Int64) -> Int { 63 - max(lease / unit, 1).leadingZeroBitCount }

    /// The pause after which a leader writes an entry.
    static func longestPause(ofRank rank: Int) -> Duration { .nanoseconds((unit / 4) << rank) }

    mutating func noteEntry(in term: Term, at time: LeaderTime, after previous: LeaderTime) {
        let isNewLeader = exchange(&self.term, with: term.rawValue) != term.rawValue
        let pause = time - previous
        var count = 0
        while count < Self.rankCount, isNewLeader || pause > Self.longestPause(ofRank: count) * 2 { count += 1 }
        guard count > 0 else { return }
        restarts = Array(repeating: time.nanoseconds, count: count) + restarts.dropFirst(count)
    }

    mutating func setBack(to time: LeaderTime) { restarts = restarts.map { min($0, time.nanoseconds) } }

    func dueTime(of row: TimerRow) -> LeaderTime {
        guard row.lease > 0, case let rank = Self.rank(of: row.lease), rank < restarts.count else {
            return row.place.due
        }
        return max(row.place.due, LeaderTime(nanoseconds: restarts[rank]) + .nanoseconds(row.lease))
    }
}
