internal import Logging
internal import NIOCore
internal import Raft
internal import RaftKeyValue
internal import RaftTransport

/// Keeps clients from a restored cluster until a leader has raised its revision; see ``GenerationRevisions``.
final class FirstRevision: Sendable {
    private static let interval = TimeAmount.milliseconds(20)

    private let node: RaftNode<KeyValueMachine>
    private let published: PublishedState
    private let start: UInt64
    private let logger: Logger
    private let isRaising = Locked(false)

    /// Call it before the node starts. Returns nil if there is nothing to wait for.
    init?(of node: RaftNode<KeyValueMachine>, _ published: PublishedState, _ start: GenerationStart?, logger: Logger) {
        guard let start, start.isRestore else { return nil }
        (self.node, self.published, self.start, self.logger) = (node, published, start.index.rawValue, logger)
        guard !isRaised else { return nil }
        node.gate.hold(because: "it has not caught up with the first leader after the restore")
    }

    /// A raise deletes the history before its entry. Nothing else does while the gate is held.
    private var isRaised: Bool {
        published.compactedIndex > start || published.current >= StoreCommand.maximumRevision
    }

    /// Call it once the node has started. It continues until the gate is released or the node stops.
    func run(on eventLoop: any EventLoop) {
        guard !isRaised else { return node.gate.hold(because: nil) }
        let (role, term) = node.withStatus { ($0.role, $0.currentTerm) }
        guard role != .stopped else { return }
        if role == .leader, !isRaising.withLock({ exchange(&$0, with: true) }) { raise(in: term) }
        eventLoop.scheduleTask(in: Self.interval) { self.run(on: eventLoop) }
    }

    private func raise(in term: Term) {
        // The read waits for the raise of an earlier leader. A second one would end all watches.
        node.read(.linearizable, timeout: .seconds(5)) { machine in
            machine.current
        } completion: { [self] result in
            guard case .success(.success(let current)) = result, !isRaised else {
                return isRaising.withLock { $0 = false }
            }
            let now = UInt64(clamping: WallClock.nanoseconds / 1000)
            let first = GenerationRevisions.first(after: current, microseconds: now, gap: start)
            if first != now {
                logger.warning(
                    "revisions continue at \(first), which is not the time in microseconds (\(now)); check the clock, and give --revision-floor to the next restore or recovery"
                )
            }
            node.proposeOwn(KeyValueCommand(.raiseRevision(first)), published, options: ProposalOptions(term: term)) {
                [self] _ in isRaising.withLock { $0 = false }
            }
        }
    }
}
