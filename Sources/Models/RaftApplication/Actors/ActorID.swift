internal import Raft

/// An id that is compared as bytes. Equal strings can have different bytes, and so belong to different groups.
struct ActorID: Hashable, Comparable, Codable {
    static let maximumBytes = 255

    let text: String

    init(_ text: String) { self.text = text }

    static func check(_ text: String) throws(RaftError) {
        guard (1...maximumBytes).contains(text.utf8.count) else {
            throw RaftError(
                .invalidConfiguration, "the actor's id has \(text.utf8.count) bytes; it must have 1 to \(maximumBytes)")
        }
    }

    static func == (a: ActorID, b: ActorID) -> Bool { withBytes(a, b) { $0.hasSameBytes(as: $1) } }
    static func < (a: ActorID, b: ActorID) -> Bool { withBytes(a, b) { $0.lexicographicallyPrecedes($1) } }

    /// The first 16 bytes, filled up with zeros. Ids with different prefixes have the order of these.
    var prefix: UInt128 {
        var text = text
        return text.withUTF8 { bytes in (0..<16).reduce(0) { $0 << 8 | UInt128($1 < bytes.count ? bytes[$1] : 0) } }
    }

    /// Several times faster than iterating over `utf8`.
    @inline(__always)
    private static func withBytes(
        _ a: ActorID, _ b: ActorID, _ body: (UnsafeBufferPointer<UInt8>, UnsafeBufferPointer<UInt8>) -> Bool
    ) -> Bool {
        var (a, b) = (a.text, b.text)
        return a.withUTF8 { a in b.withUTF8 { body(a, $0) } }
    }

    func hash(into hasher: inout Hasher) {
        var text = text
        text.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
    }

    init(from decoder: any Decoder) throws { text = try String(from: decoder) }
    func encode(to encoder: any Encoder) throws { try text.encode(to: encoder) }
}
