/// How large the state may become on one member. The lowest of all members' quotas applies.
package struct MemberQuota: Hashable, Sendable {
    package var member: UInt64
    /// 0 takes the member's quota back.
    package var byteCount: UInt64

    package init(member: UInt64, byteCount: UInt64) {
        self.member = member
        self.byteCount = byteCount
    }
}
