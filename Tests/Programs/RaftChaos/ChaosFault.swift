internal import ArgumentParser
internal import Raft

/// The kind of faults in a run.
enum ChaosMode: String, ExpressibleByArgument, CaseIterable {
    case kill, power, pause, partition, mixed
    /// Membership changes while one node is down: see ``MemberTrial``.
    case members
    /// Damaged files and a lost machine, without an operator: see ``DamageRun``.
    case damage
    /// Maintenance that trusts the health check: see ``OperatorRun``.
    case `operator`

    /// One list for each stream of faults. The streams run concurrently.
    var streams: [[ChaosFault.Kind]] {
        switch self {
        case .kill: [[.kill]]
        // A kill between two power cuts: data that the second process finds in the files may never have been synced.
        case .power: [[.power, .kill, .power]]
        case .pause: [[.pause]]
        case .partition: [[.partition]]
        case .mixed: [[.power, .kill, .kill], [.pause], [.partition]]
        case .members, .damage, .operator: []
        }
    }

    /// The kinds of faults that must happen in a run; otherwise it is void.
    var kinds: Set<ChaosFault.Kind> { Set(streams.joined()) }
}

/// One fault, from its beginning to its end.
struct ChaosFault: Hashable, Sendable {
    enum Kind: String, CaseIterable, Sendable {
        /// SIGKILL and a restart.
        case kill
        /// Like `kill`, but unsynced writes are lost.
        case power
        /// SIGSTOP and, later, SIGCONT.
        case pause
        /// Packets between some nodes are lost.
        case partition
    }

    /// The direction of the packets that one node sends to another.
    struct Direction: Hashable, Sendable {
        var from: Int
        var to: Int
    }

    var kind: Kind
    /// The affected nodes, in ascending order. Empty for a partition.
    var nodes: [Int] = []
    var directions: [Direction] = []
    /// For a power cut: the share of unsynced sectors that the disk has written all the same, 0 to 1.
    var keptShare = 0.0
    /// For a kill or power cut: the time after the restart at which the nodes are killed again, perhaps during
    /// recovery.
    var again: Duration?
    /// The time between the end of the previous fault in the stream and the beginning of this one.
    var wait: Duration
    var length: Duration
}

/// Generates a sequence of faults from a seed. Pure.
struct FaultSchedule: Sendable {
    private let kinds: [ChaosFault.Kind]
    private let nodeCount: Int
    private let electionTimeout: Duration
    private var random: RandomSource
    private var count = 0

    /// - Parameter electionTimeout: the minimum election timeout.
    init(_ kinds: [ChaosFault.Kind], nodeCount: Int, electionTimeout: Duration, seed: UInt64) {
        self.kinds = kinds
        self.nodeCount = nodeCount
        self.electionTimeout = electionTimeout
        random = RandomSource(seed: seed)
    }

    private mutating func isHit(percent: UInt64) -> Bool { random.next() % 100 < percent }

    /// Returns the next fault.
    ///
    /// - Parameter leader: the current leader, if known. It is chosen more often than other nodes.
    mutating func next(leader: Int?) -> ChaosFault {
        defer { count += 1 }
        let kind = kinds[count % kinds.count]
        let wait = random.duration(in: .zero...(electionTimeout * 4))
        switch kind {
        case .kill, .power:
            // Restart at once, or after the other nodes have had time to elect a leader.
            let length = isHit(percent: 50) ? .zero : random.duration(in: .zero...(electionTimeout * 5))
            let some = isHit(percent: 15) ? nodeCount : isHit(percent: 15) ? min(2, nodeCount) : 1
            var fault = ChaosFault(kind: kind, nodes: victims(some, leader: leader), wait: wait, length: length)
            if isHit(percent: 30) { fault.again = random.duration(in: .zero...(.milliseconds(150))) }
            if kind == .power { fault.keptShare = [0, 0.5, 0.9][Int(random.next() % 3)] }
            return fault
        case .pause:
            let length = electionTimeout * pauseLength()
            let some = isHit(percent: 10) ? min(2, nodeCount) : 1
            return .init(kind: kind, nodes: victims(some, leader: leader), wait: wait, length: length)
        case .partition:
            let length = random.duration(in: electionTimeout...(electionTimeout * 15))
            return .init(kind: kind, directions: directions(leader: leader), wait: wait, length: length)
        }
    }

    /// The length of a pause in election timeouts: from 0.5 to 20, and half of the time below 3.
    private mutating func pauseLength() -> Double {
        let share = Double(random.next() >> 11) / Double(1 << 53)
        return isHit(percent: 50) ? 0.5 + share * 2.5 : 3 + share * 17
    }

    private mutating func victims(_ count: Int, leader: Int?) -> [Int] {
        var left = Array(1...nodeCount)
        var chosen: [Int] = []
        if let leader, left.contains(leader), isHit(percent: 60) {
            chosen.append(leader)
            left.removeAll { $0 == leader }
        }
        while chosen.count < count { chosen.append(left.remove(at: Int(random.next() % UInt64(left.count)))) }
        return chosen.sorted()
    }

    private mutating func directions(leader: Int?) -> [ChaosFault.Direction] {
        guard nodeCount > 1 else { return [] }
        let one = victims(1, leader: leader)[0]
        let others = (1...nodeCount).filter { $0 != one }
        let sends = others.map { ChaosFault.Direction(from: one, to: $0) }
        let hears = others.map { ChaosFault.Direction(from: $0, to: one) }
        switch random.next() % 5 {
        case 0: return sends
        case 1: return hears
        case 2:
            let other = others[Int(random.next() % UInt64(others.count))]
            return [.init(from: one, to: other), .init(from: other, to: one)]
        case 3 where nodeCount > 2:
            return (1...nodeCount).flatMap { from in
                (1...nodeCount).filter { $0 != from }.map { .init(from: from, to: $0) }
            }
        default: return sends + hears
        }
    }
}
