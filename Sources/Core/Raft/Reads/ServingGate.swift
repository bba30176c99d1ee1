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
        case outvoted(StateDifference)
        case repaired
        /// Serve nothing, until this is set to nil.
        case removed(Removal?)
    }

    /// The node no longer takes part, so its state and its permissions grow old.
    struct Removal: Hashable, Sendable {
        /// Lets a client that knows only this node find the cluster.
        var leader: LeaderHint?
        /// Whether it has stopped by itself, for a ``NodeState/contradiction``.
        var isContradicted = false
    }

    /// The floor that the rules have set, and the reasons to keep the gate closed all the same.
    private struct Wanted {
        var floor = UInt64.max
        var hold: String?
        var removal: Removal?
        var difference: StateDifference?
    }

    private let id: NodeID
    private let applied = Atomic<UInt64>(0)
    private let floor = Atomic<UInt64>(.max)
    private let wanted = Locked(Wanted())
    private let removalObservers = Locked<[@Sendable () -> Void]>([])
    private let isWrong = Atomic(false)
    private let isFounding = Atomic(false)
    /// The highest version that is known; 0 in a new cluster, which begins with the newest one.
    private let clusterVersion = Atomic<UInt16>(0)
    private let explanation = Locked<String?>(nil)
    private let verdicts = LockedFunction<Bool>()

    init(of id: NodeID) { self.id = id }

    package var lastApplied: LogIndex { LogIndex(applied.load(ordering: .acquiring)) }
    package var isOpen: Bool { floor.load(ordering: .acquiring) <= applied.load(ordering: .acquiring) }
    package var isOutvoted: Bool { isWrong.load(ordering: .acquiring) }

    /// The answer to every call of a client; nil if calls are accepted. An initial member accepts them from its first start,
    /// so that they can wait for the first election. It refuses only reads that ask no leader.
    package var refusal: RaftError? {
        guard !isOpen else { return nil }
        if let removal { return removal }
        return isFounding.load(ordering: .acquiring) && !isHeld ? nil : error
    }

    /// The same for a stream. It is always `unavailable`, on which any gRPC client connects again.
    package var refusalOfStream: RaftError? { refusal == nil ? nil : error }

    /// The answer to every call, also of the node's own program, once the node was removed; otherwise nil.
    var removal: RaftError? {
        guard !isOpen, let removal = wanted.withLock({ $0.removal }) else { return nil }
        guard removal.isContradicted else { return RaftError(removed: id, leader: removal.leader) }
        return RaftError(
            .notLeader, "node \(id) serves no clients: \(NodeState.textOfContradiction); call another member")
    }

    /// The answer to a read; nil if it may begin. A read that asks the leader waits for an entry above the floor anyway.
    package func refusal(of consistency: ReadConsistency) -> RaftError? {
        guard !isOpen else { return nil }
        if let removal { return removal }
        switch consistency {
        case .local, .atLeast: return error
        case .linearizable, .lease, .noOlderThan: return isOutvoted ? error : nil
        }
    }

    var difference: StateDifference? { wanted.withLock { $0.difference } }

    /// Why the node serves nothing; nil if it serves.
    package var reason: String? { isOpen ? nil : obstacle }

    private var obstacle: String {
        if let removal = wanted.withLock({ $0.removal }) {
            return removal.isContradicted ? NodeState.textOfContradiction : "it was removed from the cluster"
        }
        if let difference { return difference.reason(of: id) }
        if let hold = wanted.withLock({ $0.hold }) { return hold }
        if let text = explanation.withLock({ $0 }) { return text }
        let floor = floor.load(ordering: .acquiring)
        guard floor != .max else { return "it has not caught up with a leader since it started" }
        return "it has applied entry \(lastApplied), and must catch up through entry \(floor)"
    }

    private var error: RaftError {
        RaftError(.unavailable, "node \(id) serves no clients: \(obstacle); ask another member, or try again soon")
    }

    /// Sets who is told of a difference that outlasts a restart, and of the end of any. Runs on the node's loop.
    package func onVerdict(_ body: @escaping @Sendable (_ isOutvoted: Bool) -> Void) { verdicts.set(body) }

    /// Adds an observer of the node's removal. Runs on the node's loop.
    func onRemoval(_ body: @escaping @Sendable () -> Void) { removalObservers.withLock { $0.append(body) } }

    package var isHeld: Bool { wanted.withLock { $0.hold != nil } }

    /// Keeps the gate closed for a reason of the host, until this is called with nil.
    package func hold(because reason: String?) { change { $0.hold = reason } }

    private func change(_ body: (inout Wanted) -> Void) {
        wanted.withLock { wanted in
            body(&wanted)
            let isClosed = wanted.hold != nil || wanted.removal != nil || wanted.difference != nil
            isWrong.store(wanted.difference != nil, ordering: .releasing)
            floor.store(isClosed ? .max : wanted.floor, ordering: .releasing)
        }
    }

    /// Says why the state does not catch up; nil if it does.
    func explain(_ text: String?) { explanation.withLock { $0 = text } }

    /// The rules by which a new command is checked, so that every member can apply it.
    package var codingMode: CodingMode {
        (1..<ClusterVersion.exactCoding.rawValue).contains(clusterVersion.load(ordering: .relaxed)) ? .earlier : .usual
    }

    /// The rules for bytes from a client or another group, which may have been written before the version rose.
    package var codingModeForSenders: CodingMode { codingMode == .earlier ? .earlier : .stored }

    func noteVersion(_ version: ClusterVersion) { clusterVersion.max(version.rawValue, ordering: .relaxed) }

    func noteApplied(_ index: LogIndex) { applied.store(index.rawValue, ordering: .releasing) }

    func begin(_ past: StateFloor.Past) {
        isFounding.store(past == .founding, ordering: .releasing)
        if past == .outvoted { change { $0.difference = .recorded } }
    }

    /// Closes the gate on the thread that has found a difference, before the node hears of it.
    func close(for difference: StateDifference, telling node: MessageQueue<Message>) {
        close(for: difference)
        node.post(.local(.seals(.differs(difference))))
    }

    private func close(for difference: StateDifference) {
        isFounding.store(false, ordering: .releasing)
        change {
            $0.difference = difference
            $0.floor = .max
        }
    }

    func set(_ setting: Setting) {
        switch setting {
        case .floor(let index): change { $0.floor = index.rawValue }
        case .outvoted(let difference):
            close(for: difference)
            if difference.outlastsRestart { verdicts(true) }
        case .repaired:
            verdicts(false)
            change { $0.difference = nil }
        case .removed(let removal):
            change { $0.removal = removal }
            guard removal != nil else { return }
            for observer in removalObservers.withLock({ $0 }) { observer() }
        }
    }
}

extension NodeState {
    /// Closes the gate of a removed or contradicted node. Called at the end of each step.
    mutating func reportRemoval(_ effects: inout Effects) {
        let isContradicted = contradictedCommit != nil
        let isOut = isRemoved || isContradicted
        guard isOut || reportedRemoval != nil else { return }
        let removal = isOut ? ServingGate.Removal(leader: leaderHint, isContradicted: isContradicted) : nil
        guard removal != reportedRemoval else { return }
        reportedRemoval = removal
        effects.add(.setGate(.removed(removal)))
    }
}

extension RaftError {
    /// The refusal of a node that was removed. Clients go on to another member.
    init(removed id: NodeID, leader: LeaderHint? = nil) {
        self.init(.notLeader, "node \(id) was removed from the cluster; call another member", leader: leader)
    }
}
