/// How many writes of one node or client may be under way. Pure.
///
/// It has no limit until the leader gives commands back. The excess then waits unsent, where a caller that gives up costs nothing.
package struct WriteWindow {
    /// Larger writes take turns with the small ones.
    package static let smallBytes = 16 << 10
    private static let minimum = 4
    /// For this long after a refusal, the limit is taken to be about right.
    private static let cautionTime = Duration.seconds(1)

    /// In eighths of a command; nil for no limit.
    private var eighths: Int?
    private var refusedAt = Instant.zero

    package init() {}

    package var limit: Int? { eighths.map { $0 / 8 } }
    /// A batch is answered as a whole, so several must be under way to keep an overloaded leader busy.
    package var maximumBatchCount: Int { limit.map { max($0 / 4, 1) } ?? .max }

    /// - Parameter acceptedCount: how many of this sender's commands the leader has kept.
    package mutating func noteRefusal(acceptedCount: Int, now: Instant) {
        eighths = min(eighths ?? .max, max(acceptedCount, Self.minimum) * 8)
        refusedAt = now
    }

    /// - Parameter isFull: whether writes wait for this window.
    package mutating func noteSuccess(isFull: Bool, now: Instant) {
        guard let old = eighths else { return }
        if now - refusedAt < Self.cautionTime {
            if isFull { eighths = old + 1 }
        } else {
            eighths = isFull ? old + 8 : nil
        }
    }
}
