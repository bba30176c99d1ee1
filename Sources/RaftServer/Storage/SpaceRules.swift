internal import Raft
internal import RaftKeyValue
internal import RaftKeyValueModel

/// Decides when a member announces its quota, and when it makes a snapshot to give disk space back. Pure.
struct SpaceRules {
    private let shrinkageBytes: Int
    /// The largest size of the state with its history since the last such snapshot.
    private var mostBytes: Int?
    /// For how many calls in a row the state has been much smaller than that.
    private var smallCount = 0

    /// The history of a busy cluster grows again at once, so a state must stay small for this many calls.
    private static let patience = 3
    /// A larger default quota is announced only when half of it is used, so that most clusters never need the entry.
    private static let earlyQuota = 1 << 30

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
    ///   - members: the members that keep data.
    static func announcement(
        _ usage: StateUsage, own: Int?, isChosen: Bool, me: NodeID, isLeader: Bool, members: [NodeID]
    ) -> MemberQuota? {
        if isLeader, let gone = usage.quotas.first(where: { !members.contains(NodeID($0.member)) }) {
            return MemberQuota(member: gone.member, byteCount: 0)
        }
        guard let own, members.contains(me) else { return nil }
        let isDue =
            if let known = usage.quotas.first(where: { $0.member == me.rawValue }) {
                abs(Int(clamping: known.byteCount) - own) > (isChosen ? 0 : own / 16)
            } else {
                isChosen || own < earlyQuota || usage.byteCount >= own / 2
            }
        return isDue ? MemberQuota(member: me.rawValue, byteCount: UInt64(own)) : nil
    }
}
