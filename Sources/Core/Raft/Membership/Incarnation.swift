/// One lifetime of a data directory. Drawn at random when the directory is created; never zero, and never changed.
public struct Incarnation: Hashable, Sendable, RawRepresentable, CustomStringConvertible {
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public var description: String { hexadecimal(rawValue, digits: 16) }
}
