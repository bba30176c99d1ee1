import RaftRouting
import RaftTransport

extension MemberStatus.Certificates {
    /// The time left for a table, such as `364d` or `41m`.
    func timeLeft(now: Int64 = TLSContext.now) -> String {
        guard daysLeft == 0, notAfter > now else { return "\(daysLeft)d" }
        let (count, unit) = Validity.rounded(seconds: notAfter - now)
        return "\(count)\(unit.prefix(1))"
    }
}
