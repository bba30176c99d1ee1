/// The id of a cluster member. The operator chooses it; it is above zero. A removed member's id can return only with
/// an empty data directory.
///
/// An id identifies a member only *together with* its ``Incarnation``. A node that returns with an empty disk under an
/// old id is a different node, and must not be able to vote twice in one term (R27).
public struct NodeID: Hashable, Comparable, Codable, Sendable, RawRepresentable, ExpressibleByIntegerLiteral,
    CustomStringConvertible
{
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public init(integerLiteral value: UInt64) { rawValue = value }
    public static func < (a: NodeID, b: NodeID) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(rawValue)" }
}
