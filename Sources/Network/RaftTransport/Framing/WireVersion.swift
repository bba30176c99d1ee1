/// The version of the messages between members. Each side names it in its settings; a client need not.
struct WireVersion: Hashable, Comparable, Sendable {
    let number: UInt32

    /// That of a side which names none.
    static let unnamed = WireVersion(number: 1)
    static let current = WireVersion(number: 2)

    static func < (a: Self, b: Self) -> Bool { a.number < b.number }
}
