internal import Raft
internal import RaftKeyValue
internal import RaftKeyValueModel

/// Decides up to which revision the history is compacted. Pure: the caller passes the time and the state.
///
/// Every node records when it applied its revisions. After a start, it treats all existing ones as new. Only the
/// leader's decision counts, and it becomes a log entry.
struct HistoryCompactionRules {
    struct Measurement {
        /// The time since a fixed point.
        var now: Duration
        var applied: UInt64
        var compacted: UInt64
        var historyBytes: Int
        /// The revision of the last sign that a client compacts the history; 0 if there was none.
        var clientSign: UInt64 = 0
        var quotas: [MemberQuota] = []
    }
    /// How long the limits rest after a sign of such a client. Kubernetes compacts every five minutes, others every hour.
    static let patience = Duration.seconds(2 * 3600)

    let limits: HistoryLimits
    private let clientBytes: Int?
    private var lastSign: (revision: UInt64, at: Duration)?
    /// The last applied revision at several times, oldest first.
    private var samples: [(at: Duration, revision: UInt64)] = []
    /// The number of samples within the maximum age. Changes are deleted at most one sampling interval too late.
    private static let sampleCount = 32
    private static let leastPart: UInt64 = 8

    /// - Parameter clientBytes: the only limit while a client compacts the history; nil to apply `limits` even then.
    init(_ limits: HistoryLimits, clientBytes: Int? = nil) {
        self.limits = limits
        self.clientBytes = clientBytes
    }

    /// - Returns: the last revision to compact; nil if there is nothing to compact.
    mutating func compaction(_ measurement: Measurement) -> UInt64? {
        if measurement.clientSign != lastSign?.revision ?? 0 { lastSign = (measurement.clientSign, measurement.now) }
        var limits = limits
        if let clientBytes, let lastSign, lastSign.revision > 0, measurement.now - lastSign.at < Self.patience {
            limits = HistoryLimits(maximumRevisions: 1 << 60, maximumBytes: max(clientBytes, limits.maximumBytes))
        }
        // The history must fit the smallest voter. A quota of version 3 only hints at its disk, so it does not override an
        // operator who has asked for more.
        let isRaised = self.limits.maximumBytes > HistoryLimits().maximumBytes
        for quota in measurement.quotas where quota.historyBytes > 0 || !isRaised {
            let room = quota.historyBytes > 0 ? quota.historyBytes : quota.byteCount / 2
            limits.maximumBytes = min(limits.maximumBytes, Int(clamping: room))
        }
        var target: UInt64 = 0
        if let age = limits.maximumAge {
            if samples.last.map({ measurement.now - $0.at >= age / Self.sampleCount }) ?? true {
                samples.append((measurement.now, measurement.applied))
            }
            while let first = samples.first, measurement.now - first.at >= age {
                target = first.revision
                samples.removeFirst()
            }
        }
        // Compact in batches, so that not every call creates a log entry. A compaction is itself an entry with a
        // revision, and must never trigger the next one.
        let count = measurement.applied - min(measurement.applied, measurement.compacted)
        if count > limits.maximumRevisions + max(limits.maximumRevisions / 8, Self.leastPart) {
            target = max(target, measurement.applied - limits.maximumRevisions)
        }
        if measurement.historyBytes > limits.maximumBytes {
            target = max(target, measurement.compacted + (count + 1) / 2)
        }
        return target > measurement.compacted ? target : nil
    }
}

/// Compacts the cluster's history while this node leads.
final class HistoryCompactor: Sendable {
    /// The interval between checks. Changes made in between exceed the limit, and enlarge the state's file.
    static let tick = Duration.milliseconds(500)

    /// Kubernetes writes this key one interval before its first compaction.
    private static let kubernetesKey = Array("compact_rev_key".utf8)

    private let node: RaftNode<KeyValueMachine>
    private let published: PublishedState
    private let rules: Locked<HistoryCompactionRules>
    private let now: @Sendable () -> Duration

    /// - Parameter now: returns the time since a fixed point.
    init(
        node: RaftNode<KeyValueMachine>, _ published: PublishedState, _ rules: HistoryCompactionRules,
        now: @escaping @Sendable () -> Duration
    ) {
        self.node = node
        self.published = published
        self.now = now
        self.rules = Locked(rules)
    }

    func check() {
        // ``FirstRevision`` would take a compaction for its own entry.
        guard !node.gate.isHeld else { return }
        node.read(.local) { [self] machine in
            let measurement = HistoryCompactionRules.Measurement(
                now: now(), applied: machine.current, compacted: machine.compacted,
                historyBytes: try machine.historyBytes(),
                clientSign: max(try machine.clientCompaction(), try machine.get(Self.kubernetesKey)?.revision ?? 0),
                quotas: try machine.usage().quotas)
            return rules.withLock { $0.compaction(measurement) }
        } completion: { [self] result in
            guard case .success(.success(let target?)) = result, node.status.role == .leader else { return }
            // The result does not matter: the next check tries again if necessary.
            node.proposeOwn(.compact(through: target), published)
        }
    }
}
