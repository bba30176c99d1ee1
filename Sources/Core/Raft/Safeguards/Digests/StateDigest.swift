/// The value of ``StateMachine/stateDigest`` after an entry and all entries before it were applied.
package struct StateDigest: Hashable, Sendable {
    /// The last applied entry.
    package var index: LogIndex
    /// The digest of the state.
    package var value: UInt64
    /// 0 for the state machine's own digest. Otherwise the node has taken it from a `Codable` state, and this number
    /// stands for the programs that compute it alike. Only digests of one scope can be compared.
    ///
    /// Members of one release always have the same scope. A release has its own if it sets `acceptsChangedReplay`, or
    /// if it adds, removes or renames an array or a nested value in a type that also has a set or dictionary. Its
    /// states are then compared only after its rollout.
    package var scope: UInt32 = 0
    package init(index: LogIndex, value: UInt64) {
        self.index = index
        self.value = value
    }

    /// Every member takes a digest after each entry whose index is a multiple of this, so that there are digests to
    /// compare under any load.
    static let spacing: UInt64 = 4096
}

/// The newest digests of this node's own state. Several are kept because other members may be a little behind or ahead.
struct LocalDigests: Sendable {
    private static let maximumCount = 16
    /// In order of index.
    private(set) var list: [StateDigest] = []
    private var askedAt: Instant?

    var newest: StateDigest? { list.last }

    mutating func note(_ digest: StateDigest) {
        // The state may have been replaced by an older one. Digests of later entries are then void.
        list.removeAll { $0.index >= digest.index }
        list.append(digest)
        if list.count > Self.maximumCount { list.removeFirst() }
    }

    /// Whether to take a digest between two regular ones: at most once a second, and only if the state machine has
    /// digests.
    mutating func isDue(lastApplied: LogIndex, now: Instant) -> Bool {
        guard let newest, newest.index < lastApplied else { return false }
        if let askedAt, now - askedAt < .seconds(1) { return false }
        askedAt = now
        return true
    }
}

extension NodeState {
    /// Takes a digest when every committed entry is applied here, because other members are then likely to be at the
    /// same entry. Called with each heartbeat.
    mutating func compareState(_ effects: inout Effects) {
        // Without a commit notice, this very heartbeat has committed the last entry. The Applier gets that entry first.
        let applied = waiver?.through == commitIndex ? applyOrdered : lastApplied
        guard applied == commitIndex, digests.isDue(lastApplied: applied, now: now) else { return }
        effects.add(.digestState)
    }
}
