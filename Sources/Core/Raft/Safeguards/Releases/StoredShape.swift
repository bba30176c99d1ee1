/// What a type and the types in it store: keys, coded types and raw values. A later release compares its own with it.
///
/// ``ShapeBuilder`` makes it, and ``ShapeComparison`` compares two. It is a graph, because a type may contain itself.
struct StoredShape: Codable, Equatable, Sendable {
    enum Form: String, Codable {
        case flag, integer, float, number, text, optional, list, set, dictionary
        /// A dictionary whose keys cannot be text. It is a list of keys and values in turn.
        case pairs
        case properties, cases
        case rawValues = "raw values"
        /// A type of the standard library or Foundation that only reads what it has written, such as `Decimal`. Or
        /// an output that is not CBOR: see ``OutputForm``.
        case library
        /// A type with a coding of its own, about which nothing is known.
        case unknown
    }

    /// What is stored under a key or a raw value.
    struct Field: Codable, Equatable {
        /// The name in Swift. It only shows that the raw value of a case has changed.
        var name: String
        /// A position in ``nodes``; nil for a raw value, and for a key that has no property of its name.
        var node: Int?
        /// Whether every value has the key; nil if that is not known.
        var isRequired: Bool?
    }

    struct IntegerRange: Codable, Equatable {
        var isSigned: Bool
        /// Without the sign.
        var bitCount: Int

        func contains(_ other: IntegerRange) -> Bool { bitCount >= other.bitCount && (isSigned || !other.isSigned) }
    }

    struct Node: Codable, Equatable {
        var form: Form
        /// Set for numbers and for the types of libraries.
        var typeName: String?
        var range: IntegerRange?
        /// By key or raw value.
        var fields: [String: Field] = [:]
        /// The positions of the other types in it, by what they add to a path: `[]` for elements, and nothing for a wrapped or
        /// raw value.
        var parts: [String: Int] = [:]
    }

    /// The name of the part for the keys of a dictionary.
    static let keys = "[key]"

    /// The type itself comes first.
    var nodes: [Node] = []

    /// A shape from a file or another host may have any positions.
    subscript(position: Int?) -> Node {
        guard let position, nodes.indices.contains(position) else { return Node(form: .unknown) }
        return nodes[position]
    }
}
