/// The large collections of a state that has just been encoded, by their places in it.
///
/// A snapshot is verified by decoding it, and a second copy of such collections would take most of the time and memory. So each of
/// their elements is decoded and forgotten. The type around one then gets the original, and can still check it.
final class LargeCollections {
    private struct Place: Hashable {
        let type: ObjectIdentifier
        let path: [String]

        init(_ type: Any.Type, _ path: [any CodingKey]) {
            self.type = ObjectIdentifier(type)
            self.path = path.map(\.stringValue)
        }
    }

    static let minimumCount = 1024

    /// Nil for a place that several have, as the values of a dictionary do while they are encoded.
    private var collections: [Place: Any?] = [:]

    var isEmpty: Bool { collections.isEmpty }

    func add<Value>(_ value: Value, at path: [any CodingKey]) {
        guard Value.self is any LargeCollection.Type else { return }
        let place = Place(Value.self, path)
        collections.updateValue(collections[place] == nil ? value : nil, forKey: place)
    }

    func collection<Value>(of type: Value.Type, at path: [any CodingKey]) -> Value? {
        guard case let value?? = collections[Place(type, path)] else { return nil }
        return value as? Value
    }
}

/// A collection of the standard library, which can be decoded if each of its elements can.
protocol LargeCollection {
    /// Returns false if that does not prove that the collection can be decoded.
    static func decodeAndForgetElements(from decoder: CBORDecoder) throws -> Bool
}

extension Array: LargeCollection where Element: Decodable {
    static func decodeAndForgetElements(from decoder: CBORDecoder) throws -> Bool {
        var elements = try decoder.unkeyedContainer()
        while !elements.isAtEnd { _ = try elements.decode(Element.self) }
        return true
    }
}

extension Set: LargeCollection where Element: Decodable {
    static func decodeAndForgetElements(from decoder: CBORDecoder) throws -> Bool {
        try [Element].decodeAndForgetElements(from: decoder)
    }
}

extension Dictionary: LargeCollection where Key: Decodable, Value: Decodable {
    static func decodeAndForgetElements(from decoder: CBORDecoder) throws -> Bool {
        if Key.self == String.self || Key.self == Int.self { return try decoder.decodeAndForgetValues(Value.self) }
        // Such a key may refuse its own text.
        if Key.self is any CodingKeyRepresentable.Type { return false }
        var pairs = try decoder.unkeyedContainer()
        while !pairs.isAtEnd { _ = try (pairs.decode(Key.self), pairs.decode(Value.self)) }
        return true
    }
}
