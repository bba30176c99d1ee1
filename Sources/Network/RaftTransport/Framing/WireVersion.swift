/// The version of the messages on a connection. Each side names its newest one in its settings, and both use the lower.
package struct WireVersion: Hashable, Comparable, Sendable {
    let number: UInt32

    /// The version of the releases up to 0.5.0, which announce none. ``ReleasedWire`` translates it.
    package static let first = WireVersion(number: 1)
    /// Every message between members is protobuf, with one field for one fact.
    package static let newest = WireVersion(number: 2)

    package static func < (a: Self, b: Self) -> Bool { a.number < b.number }
}
