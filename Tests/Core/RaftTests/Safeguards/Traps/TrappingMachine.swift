import TestSupport

@testable import Raft

/// The files that one process leaves for the next, and a replica of the current one.
final class TrappingMachine {
    private final class Memory {
        let start = UnsafeMutableRawPointer.allocate(byteCount: ProcessMarks.byteCount, alignment: 8)

        init() { start.initializeMemory(as: UInt8.self, repeating: 0, count: ProcessMarks.byteCount) }
        deinit { start.deallocate() }
    }

    let id: NodeID
    var isDiskFull = false
    var logEnd = LogID.zero
    var isVersionInForce = true
    var generation: UInt64 = 1
    private(set) var traps: ReplicaTraps!
    private(set) var exchange: HoldExchange!
    private(set) var marks: ProcessMarks!
    private var memory = Memory()
    private let saved = Locked(Trap.encode([]))
    private var startCount: UInt64 = 0

    init(_ id: NodeID = 1) throws {
        self.id = id
        try restart()
    }

    /// The old process may run on, but its marks no longer count.
    func restart(build: String = "a", version: UInt32 = 0) throws {
        let copy = Memory()
        copy.start.copyMemory(from: memory.start, byteCount: ProcessMarks.byteCount)
        memory = copy
        marks = ProcessMarks(copy.start, owner: copy, build: build, boot: [1])
        startCount += 1
        let ledger = TrapLedger(
            try Trap.decode(saved.withLock { $0 }), build: build, applied: marks.applied, scopes: marks.scopes,
            lastEnd: marks.lastEnd, seed: id.rawValue << 32 | startCount
        ) { [saved, isDiskFull] traps in
            if !isDiskFull { saved.withLock { $0 = Trap.encode(traps) } }
            return !isDiskFull
        }
        traps = ReplicaTraps(
            ledger, cluster: "shop/group-\(id)", version: version, node: MessageQueue(loop: ManualLoop()))
        traps.open(ApplierStart(logEnd: logEnd))
        exchange = HoldExchange(ledger)
        isVersionInForce = version == 0
    }

    func holds(_ subject: TrapSubject) -> Bool { traps.refusal(of: subject) != nil }
}

extension TrapSubject {
    static func redeem(_ actor: String, as activity: Activity = .command) -> TrapSubject {
        TrapSubject(
            activity, key: "redeem/\(actor)", family: "redeem", item: activity.hasItems ? actor : nil, text: actor)
    }
}
