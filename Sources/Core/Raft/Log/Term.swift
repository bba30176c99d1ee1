/// A Raft term, the logical clock of the cluster (§5.1). Term 0 is the first one and never has a leader.
public struct Term: Hashable, Comparable, Codable, Sendable, RawRepresentable, ExpressibleByIntegerLiteral,
    CustomStringConvertible
{
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public init(integerLiteral value: UInt64) { rawValue = value }
    public static func < (a: Term, b: Term) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(rawValue)" }

    /// The next term, in which a candidate runs for election. Saturates at the highest possible term.
    public var next: Term { Term(rawValue == .max ? .max : rawValue + 1) }
}
