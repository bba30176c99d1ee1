package import Raft

/// Records which coverage marks a run reaches, and decides which disturbances it has. The simulation's part of
/// ``SimulationHooks``.
///
/// A coverage mark is a place in the code, or a situation, that some runs should reach.
package final class MarkTally: SimulationHooks, @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    /// The coverage marks that were reached.
    package private(set) var marks = MarkSet()
    private let armed: Set<UInt8>
    private var random: RandomSource
    package var isDisturbing = true
    /// Receives the events of sessions.
    package var sessions: SessionChecker?
    /// After a recovery: the nodes that are still in the old cluster, with its checker.
    package var oldSessions: [NodeID: SessionChecker] = [:]

    /// Chooses the active disturbances. Each one is active in a quarter of the runs, and then fires at a quarter of its
    /// opportunities, or less often.
    ///
    /// - Parameter probesEmptily: Whether half of the runs have empty probes, even without other disturbances. Only
    ///   these reveal a follower that commits entries that were not compared with the leader's.
    package init(seed: UInt64, isArmed: Bool, probesEmptily: Bool = false) {
        var random = RandomSource(seed: seed)
        var armed: Set<UInt8> = []
        for point in Disturbance.allCases where random.next() % 4 == 0 { armed.insert(point.rawValue) }
        // `freshStatus` may stay active: it affects only what can be observed.
        if !isArmed { armed.formIntersection([Disturbance.freshStatus.rawValue]) }
        if probesEmptily, random.next() % 2 == 0 { armed.insert(Disturbance.emptyProbe.rawValue) }
        self.armed = armed
        self.random = random
    }

    package func reached(_ mark: Mark) { marks.insert(mark) }

    private func sessions(of node: NodeID) -> SessionChecker? { oldSessions[node] ?? sessions }
    package func applied(_ event: SessionEvent, on node: NodeID) { sessions(of: node)?.applied(event, on: node) }
    package func sessions(_ digest: UInt64, through index: LogIndex, on node: NodeID) {
        sessions(of: node)?.compare(digest, through: index, on: node)
    }

    package func expired(_ session: SessionID, unheardSince index: LogIndex, by id: LogID, on node: NodeID) {
        sessions(of: node)?.expired(session, unheardSince: index, by: id, on: node)
    }

    package func shouldInject(_ point: Disturbance) -> Bool {
        guard isDisturbing, armed.contains(point.rawValue) else { return false }
        let odds: UInt64 =
            switch point {
            case .earlyCampaign: 200
            case .brokenStream, .earlyProbe: 40
            case .freshStatus: 1
            case .emptyProbe: 2
            default: 4
            }
        return random.next() % odds == 0
    }
}

/// A set of coverage marks.
package struct MarkSet: Hashable, Sendable {
    /// One bit for every possible raw value.
    private var words = SIMD4<UInt64>.zero

    package init() {}

    mutating func insert(_ mark: Mark) { words[Int(mark.rawValue / 64)] |= 1 << (mark.rawValue % 64) }

    private func contains(_ mark: Mark) -> Bool { words[Int(mark.rawValue / 64)] >> (mark.rawValue % 64) & 1 == 1 }

    /// The names of the marks that only runs with membership changes can reach.
    package static let namesOfChurn = Set(
        [
            Mark.learnerPromotedItself, .selfPromotionRefused, .leaverPassedOn, .changeRedirected, .memberBeganAnew,
            .changeRefusedForQuorum, .changeUndone,
        ].map { String(describing: $0) })

    /// The names of all marks, and whether this run has reached them.
    package var all: [(name: String, isReached: Bool)] {
        Mark.allCases.map { (String(describing: $0), contains($0)) }
    }

    /// The names of all marks.
    package static var names: [String] { Mark.allCases.map { String(describing: $0) } }
}
