internal import Raft
internal import Synchronization

/// What other threads may know of a state without asking the thread that applies commands.
///
/// It is updated before the ``StateEvent`` of a batch, and before the outputs of its commands are delivered.
package final class PublishedState: Sendable {
    private let currentRevision = Atomic<UInt64>(0)
    private let lastChange = Atomic<UInt64>(0)
    private let revisionOffset = Atomic<UInt64>(0)
    private let compactedEntry = Atomic<UInt64>(0)
    private let enforces = Atomic(false)
    private let currentPolicy = Locked(AccessPolicy())
    private let observer = LockedFunction<Bool>()

    /// The revision of the last applied entry.
    package var current: UInt64 { currentRevision.load(ordering: .sequentiallyConsistent) }
    /// See ``StateReader/changeRevision``.
    package var changeRevision: UInt64 { lastChange.load(ordering: .acquiring) }
    /// The difference between the revision of an entry and its index.
    package var offset: UInt64 { revisionOffset.load(ordering: .acquiring) }
    /// The index of the last entry whose history is deleted.
    package var compactedIndex: UInt64 { compactedEntry.load(ordering: .acquiring) }
    package var isEnforced: Bool { enforces.load(ordering: .acquiring) }
    package var policy: AccessPolicy { currentPolicy.withLock { $0 } }

    /// Sets who is told after each batch, on the thread that applies commands.
    package func observe(_ body: @escaping @Sendable (_ hasNewRules: Bool) -> Void) { observer.set(body) }

    func update(_ head: StateHead) {
        let hasNewRules = currentPolicy.withLock { policy in
            defer { policy = head.policy }
            return policy !== head.policy
        }
        enforces.store(head.isEnforced, ordering: .releasing)
        revisionOffset.store(head.offset, ordering: .releasing)
        lastChange.store(head.changeRevision(at: head.current), ordering: .releasing)
        currentRevision.store(head.current, ordering: .sequentiallyConsistent)
        compactedEntry.store(head.compacted - min(head.compacted, head.offset), ordering: .releasing)
        observer(hasNewRules)
    }
}
