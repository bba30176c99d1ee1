internal import Raft
internal import RaftStorage

/// Makes snapshots of one group after another before a host stops, until all are made or the time is up.
struct LastSnapshots<Machine: StateMachine>: Sendable {
    private static var timeLimit: Duration { .seconds(2) }

    /// Nil once the caller has been told.
    private let waiting: Locked<Block?>

    init(_ done: @escaping @Sendable () -> Void) { waiting = Locked(Block(done)) }

    /// - Parameter version: that of the program. A group below it may still go back to the earlier program.
    func begin(_ groups: [String: PublishedReplica<Machine>], version: UInt32, on loop: any Loop) {
        let sorted = groups.sorted { $0.key < $1.key }.map(\.value)
        guard !sorted.isEmpty else { return finish() }
        loop.after(Self.timeLimit, Block { finish() })
        // All replicas catch up at once, because their leaders may be stopping too.
        let laggingCount = Locked(sorted.count)
        for group in sorted {
            group.node.afterCatchingUp {
                let isLast = laggingCount.withLock { count in
                    count -= 1
                    return count == 0
                }
                if isLast { loop.post(Block { make(sorted.filter { isDue($0, version: version) }[...]) }) }
            }
        }
    }

    private func isDue(_ group: PublishedReplica<Machine>, version: UInt32) -> Bool {
        group.node.withStatus {
            $0.role != .stopped && $0.applicationVersion >= version
                && $0.snapshot?.last.index != $0.lastApplied && $0.snapshot?.byteCount ?? 0 <= 16 << 20
        }
    }

    private var isAwaited: Bool { waiting.withLock { $0 != nil } }

    private func finish() { waiting.withLock { $0.take() }?.activate() }

    private func make(_ rest: ArraySlice<PublishedReplica<Machine>>) {
        guard let group = rest.first, isAwaited else { return finish() }
        group.node.makeLastSnapshot { _ in group.reads.post(Block { make(rest.dropFirst()) }) }
    }
}
