/// The term and index that identify an entry. If two logs contain an entry with the same id, they are identical up to
/// and including it (Log Matching, §5.3).
///
/// Ordered by term, then by index. This is the "more up-to-date" comparison of votes (§5.4.1).
public struct LogID: Hashable, Comparable, Codable, Sendable, CustomStringConvertible {
    public var term: Term
    public var index: LogIndex
    public init(term: Term, index: LogIndex) {
        self.term = term
        self.index = index
    }

    /// The position before the first entry.
    public static let zero = LogID(term: 0, index: 0)

    public static func < (a: LogID, b: LogID) -> Bool { (a.term, a.index) < (b.term, b.index) }
    public var description: String { "\(index)@\(term)" }
}
