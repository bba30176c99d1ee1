internal import Logging
internal import Raft
internal import RaftKeyValue
internal import RaftKeyValueModel

/// Looks after the key-value state of one node: has it checked and cleaned, announces its quota, and gives space back.
final class StateKeeper: Sendable {
    static let tick = Duration.milliseconds(500)
    /// What a member names as the caller when it forwards its quota to the leader.
    static let caller = ForwardedCaller(identity: "its quota", method: "quota")

    private struct State {
        var rules: SpaceRules
        var usage = StateUsage()
        var ownQuota: Int?
        var isBusy = false
        var isAnnouncing = false
    }

    private let node: RaftNode<KeyValueMachine>
    private let chosenQuota: Int?
    private let defaultQuota: @Sendable () -> Int?
    private let logger: Logger
    private let state: Locked<State>

    /// - Parameter defaultQuota: returns what the disk allows at the moment; nil for a witness.
    init(
        node: RaftNode<KeyValueMachine>, _ budget: DiskBudget, chosenQuota: Int?, logger: Logger,
        defaultQuota: @escaping @Sendable () -> Int?
    ) {
        self.node = node
        self.chosenQuota = chosenQuota
        self.defaultQuota = defaultQuota
        self.logger = logger
        state = Locked(State(rules: SpaceRules(shrinkageBytes: budget.shrinkageBytes)))
    }

    /// The sizes at the last check, with the lowest quota that this node knows, even if it is not announced yet.
    var report: (usage: StateUsage, quota: Int?) {
        state.withLock { ($0.usage, [$0.usage.quota, $0.ownQuota].compactMap { $0 }.min()) }
    }

    var gauges: [String: Double] {
        let (usage, quota) = report
        return [
            "state_bytes": Double(usage.byteCount), "history_bytes": Double(usage.historyBytes),
            "state_file_bytes": Double(usage.fileBytes), "quota_bytes": quota.map(Double.init) ?? .nan,
        ]
    }

    /// Call this every ``tick``.
    func check() {
        let wasBusy = state.withLock { state in
            defer { state.isBusy = true }
            return state.isBusy
        }
        guard !wasBusy else { return }
        node.look(.local, timeout: nil) { [self] machine in
            defer { state.withLock { $0.isBusy = false } }
            do {
                try machine.maintain()
                act(on: try machine.usage(), machine.published)
            } catch {
                return report(error)
            }
            clean(machine, stepCount: Self.maximumStepCount)
        } failure: { [self] _ in
            state.withLock { $0.isBusy = false }
        }
    }

    /// Each step goes through a mebibyte. Commands and reads run between two steps.
    private static let maximumStepCount = 64

    private func clean(_ machine: borrowing KeyValueMachine, stepCount: Int) {
        do { guard stepCount > 0, try machine.clean() else { return } } catch { return report(error) }
        node.look(.local, timeout: nil) { [self] in
            clean($0, stepCount: stepCount - 1)
        } failure: { _ in
        }
    }

    private func report(_ error: any Error) {
        // The node stops for damage, and reports a full disk for its log.
        guard !(error is DamagedState), (error as? RaftError)?.code != .outOfSpace else { return }
        logger.warning("the key-value state could not give space back: \(error)")
    }

    private func act(on usage: StateUsage, _ published: PublishedState) {
        let status = node.status
        let own = defaultQuota().map { chosenQuota ?? $0 }
        let (wasFull, wantsSnapshot) = state.withLock { state in
            defer { (state.usage, state.ownQuota) = (usage, own) }
            let snapshotBytes = Int(clamping: status.snapshot?.byteCount ?? 0)
            return (state.usage.isFull, state.rules.wantsSnapshot(usage, snapshotBytes: snapshotBytes))
        }
        // The node logs the result.
        if wantsSnapshot { node.triggerSnapshot { _ in } }
        if usage.isFull, !wasFull, let lowest = usage.quotas.min(by: { $0.byteCount < $1.byteCount }) {
            logger.warning(
                "the keys and values have reached the quota of node \(lowest.member), \(lowest.byteCount) bytes: puts and new leases are refused"
            )
        } else if wasFull, !usage.isFull {
            logger.notice("the keys and values are below the quota again")
        }
        announce(usage, own: own, status, published)
    }

    private func announce(_ usage: StateUsage, own: Int?, _ status: NodeStatus, _ published: PublishedState) {
        // A state that is behind may lack a quota that the log has.
        guard status.applicationVersion >= KeyValueCommand.versionOfQuotas, status.leader != nil,
            status.lastApplied >= status.configurationID.index, let configuration = status.configuration,
            let quota = SpaceRules.announcement(
                usage, own: own, isChosen: chosenQuota != nil, me: status.id, isLeader: status.role == .leader,
                members: configuration.members.filter { !$0.isWitness }.map(\.id))
        else { return }
        let wasAnnouncing = state.withLock { state in
            defer { state.isAnnouncing = true }
            return state.isAnnouncing
        }
        guard !wasAnnouncing else { return }
        let options = ProposalOptions(timeout: .seconds(5), forwarding: .toLeader(for: Self.caller))
        // The result does not matter: the next check tries again if necessary.
        node.proposeOwn(.setting(quota), published, options: options) { [self] _ in
            state.withLock { $0.isAnnouncing = false }
        }
    }
}
