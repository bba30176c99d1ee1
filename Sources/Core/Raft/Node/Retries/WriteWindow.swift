/// How many writes of one node may be under way. Pure.
///
/// It has no limit until the leader gives commands back. The excess then waits unsent, where a caller that gives up costs nothing.
struct WriteWindow {
    private static let minimum = 4
    /// For this long after a refusal, the limit is taken to be about right.
    private static let cautionTime = Duration.seconds(1)

    /// In eighths of a command; nil for no limit.
    private var eighths: Int?
    private var refusedAt = Instant.zero

    var limit: Int? { eighths.map { $0 / 8 } }

    /// - Parameter acceptedCount: how many of this node's commands the leader has kept.
    mutating func noteRefusal(acceptedCount: Int, now: Instant) {
        eighths = min(eighths ?? .max, max(acceptedCount, Self.minimum) * 8)
        refusedAt = now
    }

    /// - Parameter isFull: whether writes wait for this window.
    mutating func noteSuccess(isFull: Bool, now: Instant) {
        guard let old = eighths else { return }
        if now - refusedAt < Self.cautionTime {
            if isFull { eighths = old + 1 }
        } else {
            eighths = isFull ? old + 8 : nil
        }
    }
}
