internal import Logging
internal import Raft
internal import RaftClient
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
        /// Nil unless this node is a voter with data.
        var ownQuota: Int?
        var budget: StateBudget?
        var disk: DiskBudget?
        var checkCount = 0
        var isBusy = false
        var isAnnouncing = false
    }

    private let node: RaftNode<KeyValueMachine>
    private let chosenQuota: Int?
    private let chosenHistoryBytes: Int
    private let measure: @Sendable () -> DiskBudget?
    private let publish: @Sendable (MemberStatus.Space) -> Void
    private let logger: Logger
    private let state: Locked<State>

    /// - Parameter measure: returns what the disk allows at the moment; nil for a witness.
    init(
        node: RaftNode<KeyValueMachine>, _ budget: DiskBudget, _ settings: KeyValueSettings, logger: Logger,
        publish: @escaping @Sendable (MemberStatus.Space) -> Void, measure: @escaping @Sendable () -> DiskBudget?
    ) {
        self.node = node
        chosenQuota = settings.quota
        let historyBytes = settings.history.maximumBytes
        chosenHistoryBytes = historyBytes == HistoryLimits().maximumBytes ? 0 : historyBytes
        self.publish = publish
        self.measure = measure
        self.logger = logger
        state = Locked(State(rules: SpaceRules(shrinkageBytes: budget.shrinkageBytes)))
    }

    /// The sizes at the last check, with the lowest quota that this node knows, even if it is not announced yet.
    var report: (usage: StateUsage, quota: Int?) {
        state.withLock { ($0.usage, [$0.usage.quota, $0.ownQuota].compactMap { $0 }.min()) }
    }

    func currentQuota() -> Int? { report.quota }

    var gauges: [String: Double] {
        let (usage, quota) = report
        return [
            "state_bytes": Double(usage.byteCount), "history_bytes": Double(usage.historyBytes),
            "state_file_bytes": Double(usage.fileBytes), "quota_bytes": quota.map(Double.init) ?? .nan,
            "keys": Double(usage.keyCount), "leases": Double(usage.leaseCount),
        ]
    }

    /// Call this every ``tick``.
    func check() {
        let wasBusy = state.withLock { state in
            defer { state.isBusy = true }
            return state.isBusy
        }
        guard !wasBusy else { return }
        node.readState(.local, timeout: nil) { [self] machine in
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
        node.readState(.local, timeout: nil) { [self] in
            clean($0, stepCount: stepCount - 1)
        } failure: { _ in
        }
    }

    private func report(_ error: any Error) {
        // The node stops for damage, and reports a full disk itself. The state is closed while a snapshot waits for room.
        guard !(error is DamagedState), ![.outOfSpace, .stopped].contains((error as? RaftError)?.code) else { return }
        logger.warning("the key-value state could not give space back: \(error)")
    }

    private func act(on usage: StateUsage, _ published: PublishedState) {
        let status = node.status
        let disk = currentDisk()
        let own = disk.map { chosenQuota ?? $0.quota }
        if let disk, let own { share(usage, own: own, disk) }
        let isVoter = status.configuration?.isVoter(status.id) ?? false
        let (wasFull, wantsSnapshot) = state.withLock { state in
            defer { (state.usage, state.ownQuota) = (usage, isVoter ? own : nil) }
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
        let quota = disk.map { disk in
            MemberQuota(
                member: status.id.rawValue, byteCount: UInt64(chosenQuota ?? disk.quota),
                historyBytes: UInt64(max(disk.clientHistoryBytes, chosenHistoryBytes)))
        }
        announce(usage, own: quota, status, published)
    }

    /// Measures only at every tenth check, because that reads directories.
    private func currentDisk() -> DiskBudget? {
        let (known, count) = state.withLock { ($0.disk, $0.checkCount) }
        let disk = count.isMultiple(of: 10) ? measure() : known
        state.withLock { ($0.disk, $0.checkCount) = (disk, count + 1) }
        return disk
    }

    /// Passes the sizes to the node's rules and to its status.
    private func share(_ usage: StateUsage, own: Int, _ disk: DiskBudget) {
        let budget = StateBudget(
            capacity: UInt64(own), neededCapacity: UInt64(SpaceRules.neededQuota(usage, own: own)),
            maximumBacklogBytes: disk.workBytes)
        let hasChanged = state.withLock { state in
            defer { state.budget = budget }
            return state.budget != budget
        }
        if hasChanged { node.setStateBudget(budget) }
        var space = MemberStatus.Space()
        (space.stateBytes, space.historyBytes) = (
            UInt64(clamping: usage.byteCount), UInt64(clamping: usage.historyBytes)
        )
        if let lowest = usage.quotas.min(by: { $0.byteCount < $1.byteCount }) {
            (space.quotaBytes, space.quotaMember) = (lowest.byteCount, lowest.member)
        }
        (space.ownQuotaBytes, space.neededQuotaBytes) = (budget.capacity, budget.neededCapacity)
        space.leftoverBytes = UInt64(disk.leftoverBytes)
        publish(space)
    }

    private func announce(_ usage: StateUsage, own: MemberQuota?, _ status: NodeStatus, _ published: PublishedState) {
        // A state that is behind may lack a quota that the log has.
        guard status.leader != nil,
            status.lastApplied >= status.configurationID.index, let configuration = status.configuration,
            let quota = SpaceRules.announcement(
                usage, own: own, isChosen: chosenQuota != nil, isLeader: status.role == .leader,
                voters: configuration.members.filter { !$0.isWitness }.map(\.id).filter(configuration.isVoter),
                returning: configuration.members.filter(configuration.awaitsVote).map(\.id))
        else { return }
        let wasAnnouncing = state.withLock { state in
            defer { state.isAnnouncing = true }
            return state.isAnnouncing
        }
        guard !wasAnnouncing else { return }
        let options = ProposalOptions(timeout: .seconds(5), forwarding: .toLeader(for: Self.caller))
        // The result does not matter: the next check tries again if necessary.
        node.proposeOwn(KeyValueCommand(.setQuota(quota)), published, options: options) { [self] _ in
            state.withLock { $0.isAnnouncing = false }
        }
    }
}

/// Refuses the quota of a member that has lost its vote. It exists before the node does.
final class QuotaGate: Sendable {
    private struct State {
        weak var node: RaftNode<KeyValueMachine>?
    }
    private let state = Locked(State())

    func set(_ node: RaftNode<KeyValueMachine>) { state.withLock { $0.node = node } }

    func refusal(of member: NodeID) -> String? {
        let isVoter = state.withLock { $0.node }?.status.configuration?.isVoter(member) ?? false
        return isVoter ? nil : "only the quotas of voters apply"
    }
}
