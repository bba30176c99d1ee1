internal import Raft
internal import RaftKeyValue
internal import RaftKeyValueModel

/// Decides when a member announces its quota, and when it makes a snapshot to give disk space back. Pure.
///
/// Even after such a snapshot, up to about 100 MiB stay allocated for the log and the index.
struct SpaceRules {
    private let shrinkageBytes: Int
    /// The largest size of the state with its history since the last such snapshot.
    private var mostBytes: Int?
    /// For how many calls in a row the state has been much smaller than that.
    private var smallCount = 0

    /// The history of a busy cluster grows again at once, so a state must stay small for this many calls.
    private static let patience = 3
    /// A larger default quota is announced only once state and history have `earlyBytes`, so that a small cluster never
    /// needs the entry.
    private static let earlyQuota: UInt64 = 1 << 30
    private static let earlyBytes = 32 << 20

    init(shrinkageBytes: Int) { self.shrinkageBytes = shrinkageBytes }

    /// Whether the state has shrunk so much that a snapshot frees space: that of the last snapshot and of the log.
    mutating func wantsSnapshot(_ usage: StateUsage, snapshotBytes: Int) -> Bool {
        let byteCount = usage.byteCount + usage.historyBytes
        let most = max(mostBytes ?? snapshotBytes, byteCount)
        smallCount = byteCount < most / 2 && most - byteCount >= shrinkageBytes ? smallCount + 1 : 0
        mostBytes = smallCount >= Self.patience ? byteCount : most
        return smallCount >= Self.patience
    }

    /// Returns the quota to write to the log, if any.
    ///
    /// - Parameters:
    ///   - own: the quota of this member; nil for a witness.
    ///   - isChosen: whether an operator has set it. Otherwise it follows the disk, whose size may vary a little.
    ///   - voters: the voters that keep data.
    ///   - returning: the members that rejoin. Their quotas stay, or the state could outgrow them meanwhile.
    static func announcement(
        _ usage: StateUsage, own: MemberQuota?, isChosen: Bool, isLeader: Bool, voters: [NodeID],
        returning: [NodeID] = []
    ) -> MemberQuota? {
        if isLeader, let gone = usage.quotas.first(where: { !(voters + returning).contains(NodeID($0.member)) }) {
            return MemberQuota(member: gone.member, byteCount: 0)
        }
        guard let own, voters.contains(NodeID(own.member)) else { return nil }
        guard let known = usage.quotas.first(where: { $0.member == own.member }) else {
            let isLarge = usage.byteCount + usage.historyBytes >= earlyBytes
            return isChosen || own.byteCount < earlyQuota || isLarge ? own : nil
        }
        func distance(_ a: UInt64, _ b: UInt64) -> UInt64 { max(a, b) - min(a, b) }
        let hasChanged =
            distance(known.byteCount, own.byteCount) > (isChosen ? 0 : own.byteCount / 16)
            || distance(known.historyBytes, own.historyBytes) > own.historyBytes / 16
        return hasChanged ? own : nil
    }

    /// The quota that a learner needs to become a voter: a quarter more than the state. About the current quota is always
    /// enough, or a full cluster could not replace a member. In whole mebibytes, so that it seldom changes.
    static func neededQuota(_ usage: StateUsage, own: Int) -> Int {
        let quota = min(usage.quota ?? own, own)
        let similar = usage.byteCount < quota ? max(quota / 16 * 15, usage.byteCount + 1) : quota / 16 * 15
        let needed = min(usage.byteCount / 4 * 5, similar)
        // No quota is below one mebibyte.
        return needed <= 1 << 20 ? 0 : min(((needed - 1) >> 20 + 1) << 20, quota)
    }
}
