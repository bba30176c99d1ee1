/// Where a value is within the one around it. The steps become a `codingPath` only when it is asked for.
enum CodingStep {
    /// The whole value, one that stands for another, or an element of a set or dictionary that is being encoded.
    case unnamed
    case key(any CodingKey)
    case position(Int)
    /// A value in a dictionary, by which ``LargeCollections`` finds what is in it. It is no part of a `codingPath`.
    case entry(String)

    /// For a dictionary that is a list of pairs. The encoder does not know their positions before it has sorted them.
    static func entry(of key: some Hashable) -> CodingStep { .entry(String(key.hashValue)) }

    var key: (any CodingKey)? {
        switch self {
        case .unnamed, .entry: nil
        case .key(let key): key
        case .position(let position): PositionKey(position)
        }
    }

    /// The same for the encoder and the decoder, except in a set.
    var name: String? { if case .entry(let name) = self { name } else { key?.stringValue } }
}

/// The key of a superclass, as in Foundation's coders.
struct SuperKey: CodingKey {
    var stringValue: String { "super" }
    var intValue: Int? { nil }
    init() {}
    init?(stringValue: String) { nil }
    init?(intValue: Int) { nil }
}

/// Where in a list something is, for messages.
struct PositionKey: CodingKey {
    let position: Int
    var stringValue: String { "\(position)" }
    var intValue: Int? { position }
    init(_ position: Int) { self.position = position }
    init?(stringValue: String) { nil }
    init?(intValue: Int) { position = intValue }
}
