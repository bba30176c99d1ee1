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

    static func == (a: ActorID, b: ActorID) -> Bool { a.text.utf8.elementsEqual(b.text.utf8) }
    static func < (a: ActorID, b: ActorID) -> Bool { a.text.utf8.lexicographicallyPrecedes(b.text.utf8) }

    func hash(into hasher: inout Hasher) {
        var text = text
        text.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
    }

    init(from decoder: any Decoder) throws { text = try String(from: decoder) }
    func encode(to encoder: any Encoder) throws { try text.encode(to: encoder) }
}
