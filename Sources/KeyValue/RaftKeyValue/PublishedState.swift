internal import Raft
package import RaftKeyValueModel
internal import Synchronization

/// What other threads may know of a state without asking the thread that applies commands.
///
/// It is updated before the ``StateEvent`` of a batch, and before the outputs of its commands are delivered.
package final class PublishedState: Sendable {
    private let currentRevision = Atomic<UInt64>(0)
    private let lastChange = Atomic<UInt64>(0)
    private let revisionOffset = Atomic<UInt64>(0)
    private let compactedEntry = Atomic<UInt64>(0)
    private let hasRulesInForce = Atomic(false)
    private let isFull = Atomic(false)
    private let access = Locked<(policy: AccessPolicy, ledger: UserLedger?)>((AccessPolicy(), nil))
    private let observer = LockedFunction<Bool>()

    /// The revision of the last applied entry.
    package var current: UInt64 { currentRevision.load(ordering: .sequentiallyConsistent) }
    /// See ``StateReader/changeRevision``.
    package var changeRevision: UInt64 { lastChange.load(ordering: .acquiring) }
    /// The difference between the revision of an entry and its index.
    package var offset: UInt64 { revisionOffset.load(ordering: .acquiring) }
    /// The index of the last entry whose history is deleted.
    package var compactedIndex: UInt64 { compactedEntry.load(ordering: .acquiring) }
    /// Whether a command must name its caller, because the rules apply to somebody.
    package var needsCallers: Bool { hasRulesInForce.load(ordering: .acquiring) }
    package var policy: AccessPolicy { access.withLock { $0.policy } }
    /// Whether permissions, limits or the quota can refuse any command.
    package var isRestricted: Bool { needsCallers || isFull.load(ordering: .relaxed) }

    /// Whether it is worth asking ``KeyValueMachine/refusal(of:by:)``.
    package func mayRefuse(_ command: StoreCommand, by user: String) -> Bool {
        let (policy, ledger) = access.withLock { $0 }
        var lacksRoom = isFull.load(ordering: .relaxed)
        if let rights = policy.rights(of: user) {
            guard !rights.writesNothing, (try? rights.check(command))?.isEmpty == true else { return true }
            if case .grant = command, ledger?.lackOfLeases(rights) != nil { return true }
            lacksRoom = lacksRoom || ledger?.lackOfBytes(rights) != nil
        }
        switch command {
        case .delete, .compact, .revoke, .setQuota, .request, .changeAccess, .raiseRevision, .checkpointLeases, .refuse:
            return false
        case .put, .compareAndSwap, .transaction, .grant: return lacksRoom
        }
    }

    /// - Parameters:
    ///   - watches: the count of each user, which the state does not know.
    ///   - sessions: likewise.
    package func report(watches: [String: Int], sessions: [String: Int]) -> AccessReport {
        let (policy, ledger) = access.withLock { $0 }
        return AccessReport(policy.rules) { user in
            let use: [UserResource: Int?] = [
                .bytes: ledger?.byteCount(of: user), .leases: ledger?.leaseCount(of: user), .watches: watches[user],
                .sessions: sessions[user],
            ]
            return use.mapValues { UInt64(clamping: $0 ?? 0) }
        }
    }

    /// Sets who is told after each batch, on the thread that applies commands.
    package func observe(_ body: @escaping @Sendable (_ hasNewRules: Bool) -> Void) { observer.set(body) }

    func update(_ head: StateHead) {
        let hasNewRules = access.withLock { access in
            defer { access = (head.policy, head.ledger) }
            return access.policy !== head.policy
        }
        isFull.store(head.isFull, ordering: .relaxed)
        hasRulesInForce.store(head.needsCallers, ordering: .releasing)
        revisionOffset.store(head.offset, ordering: .releasing)
        lastChange.store(head.changeRevision(at: head.current), ordering: .releasing)
        currentRevision.store(head.current, ordering: .sequentiallyConsistent)
        compactedEntry.store(head.compacted - min(head.compacted, head.offset), ordering: .releasing)
        observer(hasNewRules)
    }
}
