/// Takes the digests of a `Codable` state machine that has no ``StateMachine/stateDigest``.
final class CodedDigester: Sendable {
    /// A state up to this ``CodedDigest/cost`` is hashed between two commands, which saves copying it.
    static let smallCost = 2000
    /// A state with objects can only be hashed between two commands. Above this cost it has no digest.
    static let maximumBlockingCost = 100_000

    private let progress: Locked<(pace: DigestPace, isBusy: Bool)>
    /// Counts the states that were replaced. Reports are made under this lock, so none of an earlier state comes later.
    private let epoch = Locked(0)
    private let applicationVersion: UInt32
    private let differsOnPurpose: Bool
    private let builder: SnapshotBuilder?

    init(_ settings: Configuration, builder: SnapshotBuilder?) {
        progress = Locked((DigestPace(isShared: settings.environment.share != nil), false))
        applicationVersion = settings.applicationVersion
        differsOnPurpose = settings.acceptsChangedReplay
        self.builder = builder
    }

    /// Drops the digests that are still being taken.
    func forgetState() { epoch.withLock { $0 += 1 } }

    /// Calls `report`, at once or on another thread, if a digest is due and can be taken.
    func digest(
        _ machine: some StateMachine, after index: LogIndex, now: Instant, isUrgent: Bool = false,
        _ traps: ReplicaTraps? = nil, report deliver: @escaping @Sendable (StateDigest) -> Void
    ) {
        let lastCost = progress.withLock {
            $0.pace.takesDigest(after: index, now: now) && !$0.isBusy || isUrgent ? $0.pace.cost : nil
        }
        let report: @Sendable (StateDigest) -> Void = { [self, begun = epoch.withLock { $0 }] digest in
            epoch.withLock { if $0 == begun { deliver(digest) } }
        }
        guard let lastCost, let state = CodedState.of(machine) else { return }
        guard state.isIndependentCopy, let builder else {
            hash(state, index, traps, report) { $0 <= Self.maximumBlockingCost }
            return
        }
        if lastCost <= Self.smallCost, hash(state, index, traps, report, while: { $0 <= Self.smallCost }) { return }
        progress.withLock { $0.isBusy = true }
        builder.betweenBuilds { [self] in hash(state, index, traps, report) { _ in !builder.hasStopped } }
    }

    @discardableResult
    private func hash(
        _ state: CodedState, _ index: LogIndex, _ traps: ReplicaTraps?, _ report: (StateDigest) -> Void,
        while allows: @escaping (Int) -> Bool
    ) -> Bool {
        var spent = 0
        // A state that cannot be encoded has no snapshots either, and the node logs that.
        let coded = try? traps.runOnState(.savingState) {
            try CodedDigest(of: state.value) {
                spent = $0
                return allows($0)
            }
        }
        if let coded {
            var digest = StateDigest(index: index, value: coded.value)
            digest.scope = state.scope(applicationVersion: applicationVersion, differsOnPurpose: differsOnPurpose)
            report(digest)
        }
        progress.withLock { [cost = coded?.cost ?? spent] in ($0.pace.cost, $0.isBusy) = (cost, false) }
        return coded != nil
    }
}
