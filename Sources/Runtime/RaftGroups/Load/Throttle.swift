internal import DequeModule
internal import Raft

/// Spreads the work that all groups of a host need at the same moment over as many beats as the hosts need for it. Like TCP,
/// it does more while the answers to beats come in time, and less when they are late.
struct Throttle {
    /// The raw value is about what it costs, where an election costs 32.
    enum Work: Int {
        case waking = 1
        case openingLink = 4
        case transferringLeadership = 32
    }

    private static let (minimumWindow, firstWindow, maximumWindow) = (4, 16, 128)

    /// How many elections may take place at once.
    private(set) var window = Throttle.firstWindow
    private(set) var isCongested = false
    private var spent = 0
    private var waiting: Deque<(work: Work, block: Block)> = []

    var hasBacklog: Bool { !waiting.isEmpty }

    /// Returns the block if it may run now. Otherwise a later beat returns it.
    mutating func admit(_ work: Work, _ block: Block) -> Block? {
        waiting.append((work, block))
        return waiting.count == 1 ? next() : nil
    }

    /// Begins a beat.
    mutating func tick(isCongested: Bool, hasElections: Bool) {
        (self.isCongested, spent) = (isCongested, 0)
        if isCongested {
            window = max(window / 2, Self.minimumWindow)
        } else {
            window = min(window * 3 / 2, hasBacklog || hasElections ? Self.maximumWindow : Self.firstWindow)
        }
    }

    mutating func next() -> Block? {
        let budget = (isCongested ? 1 : window) * Work.transferringLeadership.rawValue
        guard spent < budget, let (work, block) = waiting.popFirst() else { return nil }
        spent += work.rawValue
        return block
    }

    mutating func removeAll() { waiting = [] }
}
