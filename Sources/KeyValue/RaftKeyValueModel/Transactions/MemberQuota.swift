/// How large the state may become on one voter. The lowest of all voters' quotas applies.
package struct MemberQuota: Hashable, Sendable {
    package var member: UInt64
    /// 0 takes the member's quota back.
    package var byteCount: UInt64
    /// How much history the member has room for; 0 before version 4 of the commands. While any quota has this, the index
    /// counts for the quota, and the state machine limits the history. So older entries keep their effect.
    package var historyBytes: UInt64

    package init(member: UInt64, byteCount: UInt64, historyBytes: UInt64 = 0) {
        self.member = member
        self.byteCount = byteCount
        self.historyBytes = historyBytes
    }
}
