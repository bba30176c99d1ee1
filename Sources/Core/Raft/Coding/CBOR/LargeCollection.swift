/// A collection of the standard library, which can be decoded if each of its elements can.
///
/// Its own `init(from:)` lists all keys first, and holds two copies of the storage whenever that grows.
protocol LargeCollection {
    static var isArray: Bool { get }
    /// Has the result and the errors of `init(from:)`. Returns nil if only that can tell them.
    static func decode(from decoder: CBORDecoder) throws -> Self?
    /// Returns false if that does not prove that the collection can be decoded.
    static func decodeAndForgetElements(from decoder: CBORDecoder) throws -> Bool
}

extension LargeCollection {
    static var isArray: Bool { false }

    /// Whether to make room for all elements now. Bytes of another type must not cause a huge allocation, so some elements are
    /// decoded first.
    fileprivate static func reserves(after decodedCount: Int, of count: Int) -> Bool { decodedCount == count / 16 }
}

extension Array: LargeCollection where Element: Decodable {
    static var isArray: Bool { true }

    static func decode(from decoder: CBORDecoder) throws -> Self? {
        guard var elements = decoder.elements else { return nil }
        var array = Self()
        for position in 0..<elements.count {
            if reserves(after: position, of: elements.count) { array.reserveCapacity(elements.count) }
            array.append(try elements.decode(Element.self, at: position))
        }
        return array
    }

    static func decodeAndForgetElements(from decoder: CBORDecoder) throws -> Bool {
        guard var elements = decoder.elements else { return false }
        for position in 0..<elements.count { _ = try elements.decode(Element.self, at: position) }
        return true
    }
}

extension Set: LargeCollection where Element: Decodable {
    static func decode(from decoder: CBORDecoder) throws -> Self? {
        guard var elements = decoder.elements else { return nil }
        var set = Self()
        for position in 0..<elements.count {
            if reserves(after: set.count, of: elements.count) { set.reserveCapacity(elements.count) }
            set.insert(try elements.decode(Element.self, at: position))
        }
        return set
    }

    static func decodeAndForgetElements(from decoder: CBORDecoder) throws -> Bool {
        try [Element].decodeAndForgetElements(from: decoder)
    }
}

extension Dictionary: LargeCollection where Key: Decodable, Value: Decodable {
    private static var isMap: Bool { Key.self is any CodingKeyRepresentable.Type }

    static func decode(from decoder: CBORDecoder) throws -> Self? {
        let isMap = isMap
        let count = isMap ? decoder.memberCount : decoder.memberCount / 2
        var dictionary = Self()
        let isComplete = try forEachEntry(from: decoder) { key, value in
            if reserves(after: dictionary.count, of: count) { dictionary.reserveCapacity(count) }
            // In a map, the order of the names as strings decides between equal keys.
            return dictionary.updateValue(value, forKey: key) == nil || !isMap
        }
        return isComplete ? dictionary : nil
    }

    static func decodeAndForgetElements(from decoder: CBORDecoder) throws -> Bool {
        if isMap { return try forEachEntry(from: decoder) { _, _ in true } }
        return try decoder.decodeAndForgetPairs(Key.self, Value.self)
    }

    private static func forEachEntry(from decoder: CBORDecoder, _ visit: (Key, Value) -> Bool) throws -> Bool {
        if isMap { return try decoder.forEachEntry(key: { key(named: $0) }, value: Value.self, visit) }
        guard decoder.memberCount.isMultiple(of: 2) else { return false }
        var pairs = try decoder.unkeyedContainer()
        while !pairs.isAtEnd {
            guard try visit(pairs.decode(Key.self), pairs.decode(Value.self)) else { return false }
        }
        return true
    }

    private static func key(named name: String) -> Key? {
        if Key.self == String.self { return exactCast(name, as: Key.self) }
        if Key.self == Int.self { return Int(name).map { exactCast($0, as: Key.self) } }
        return (Key.self as? any CodingKeyRepresentable.Type)?.init(codingKey: name.codingKey) as? Key
    }
}
