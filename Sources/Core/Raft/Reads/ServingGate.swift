internal import Synchronization

/// Whether a node may answer from its state. Every way in asks here, on any thread.
///
/// The rules set the floor, and the Applier reports its progress before it answers anybody. So a caller that has seen the
/// floor applied finds the gate open.
package final class ServingGate: Sendable {
    enum Setting: Hashable, Sendable {
        /// Serve once this entry is applied.
        case floor(LogIndex)
        /// Serve nothing until ``repaired``.
        case outvoted
        case repaired
    }

    private let id: NodeID
    private let applied = Atomic<UInt64>(0)
    private let floor = Atomic<UInt64>(.max)
    /// The floor that the rules have set, and why the host keeps the gate closed all the same.
    private let wanted = Locked<(floor: UInt64, hold: String?)>((.max, nil))
    private let isWrong = Atomic(false)
    private let isFounding = Atomic(false)
    private let explanation = Locked<String?>(nil)
    private let verdicts = LockedFunction<Bool>()

    init(of id: NodeID) { self.id = id }

    package var lastApplied: LogIndex { LogIndex(applied.load(ordering: .acquiring)) }
    package var isOpen: Bool { floor.load(ordering: .acquiring) <= applied.load(ordering: .acquiring) }
    package var isOutvoted: Bool { isWrong.load(ordering: .acquiring) }

    /// The answer to every call of a client; nil if calls are accepted. An initial member accepts them from its first start,
    /// so that they can wait for the first election. It refuses only reads that ask no leader.
    package var refusal: RaftError? { isOpen || (isFounding.load(ordering: .acquiring) && !isHeld) ? nil : error }

    /// The answer to a read; nil if it may begin. A read that asks the leader waits for an entry above the floor anyway.
    package func refusal(of consistency: ReadConsistency) -> RaftError? {
        guard !isOpen else { return nil }
        switch consistency {
        case .local, .atLeast: return error
        case .linearizable, .lease, .noOlderThan: return isOutvoted ? error : nil
        }
    }

    /// Why the node serves nothing; nil if it serves.
    package var reason: String? { isOpen ? nil : obstacle }

    private var obstacle: String {
        if isOutvoted { return "its state differs from that of most members, and it waits for the leader's snapshot" }
        if let hold = wanted.withLock({ $0.hold }) { return hold }
        if let text = explanation.withLock({ $0 }) { return text }
        let floor = floor.load(ordering: .acquiring)
        guard floor != .max else { return "it has not caught up with a leader since it started" }
        return "it has applied entry \(lastApplied), and must catch up through entry \(floor)"
    }

    private var error: RaftError {
        RaftError(.unavailable, "node \(id) serves no clients: \(obstacle); ask another member, or try again soon")
    }

    /// Sets who is told when the state is outvoted, and when it has been replaced. Runs on the node's loop.
    package func onVerdict(_ body: @escaping @Sendable (_ isOutvoted: Bool) -> Void) { verdicts.set(body) }

    package var isHeld: Bool { wanted.withLock { $0.hold != nil } }

    /// Keeps the gate closed for a reason of the host, until this is called with nil.
    package func hold(because reason: String?) { change { $0.hold = reason } }

    private func change(_ body: (inout (floor: UInt64, hold: String?)) -> Void) {
        wanted.withLock { wanted in
            body(&wanted)
            floor.store(wanted.hold == nil ? wanted.floor : .max, ordering: .releasing)
        }
    }

    /// Says why the state does not catch up; nil if it does.
    func explain(_ text: String?) { explanation.withLock { $0 = text } }

    func noteApplied(_ index: LogIndex) { applied.store(index.rawValue, ordering: .releasing) }

    func begin(_ past: StateFloor.Past) {
        isFounding.store(past == .founding, ordering: .releasing)
        isWrong.store(past == .outvoted, ordering: .releasing)
    }

    func set(_ setting: Setting) {
        switch setting {
        case .floor(let index): change { $0.floor = index.rawValue }
        case .outvoted:
            begin(.outvoted)
            change { $0.floor = .max }
            verdicts(true)
        case .repaired:
            verdicts(false)
            begin(.withinLog)
        }
    }
}
