@testable internal import Raft

/// Turns an `Encodable` value into an ``Item``.
struct ItemEncoder: Encoder {
    /// Where what is encoded ends up. A nested container is filled after its place in the outer one was taken.
    final class Place {
        enum Content {
            case item(Item)
            case list([Place])
            case map([(key: String, value: Place)])
        }
        var content: Content?

        init(_ content: Content? = nil) { self.content = content }

        /// A value that encodes nothing is an empty map, as an empty struct is.
        var item: Item {
            switch content {
            case .item(let item): item
            case .list(let places): .array(places.map(\.item))
            case .map(let entries): .map(entries.map { ($0.key, $0.value.item) })
            case nil: .map([])
            }
        }
    }

    let place: Place
    private let path: CodingPath
    /// The number of containers around the value.
    private let depth: Int
    private let maximumDepth: Int
    /// NaN is not equal to itself, so a machine that compares it would never find it again.
    private let refusesNaN: Bool
    var codingPath: [any CodingKey] { path.keys }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    /// - Throws: ``Item/TooDeep`` for a value that the reader would refuse with the same maximum depth.
    static func item(of value: some Encodable, refusesNaN: Bool, maximumDepth: Int = Item.usualDepth) throws -> Item {
        let item = try ItemEncoder(
            place: Place(), path: CodingPath(), depth: 0, maximumDepth: maximumDepth, refusesNaN: refusesNaN
        ).item(of: value)
        guard item.depth <= maximumDepth else { throw Item.TooDeep(maximumDepth: maximumDepth) }
        return item
    }

    /// - Parameter levels: 0 for the same value, 1 for a value in it.
    private func inner(_ key: (any CodingKey)?, levels: Int = 1) -> ItemEncoder {
        ItemEncoder(
            place: Place(), path: key.map(path.appending) ?? path, depth: depth + levels, maximumDepth: maximumDepth,
            refusesNaN: refusesNaN)
    }

    private func item<Value: Encodable>(of value: Value) throws -> Item {
        guard depth < maximumDepth else { throw Item.TooDeep(maximumDepth: maximumDepth) }
        // Not by a cast alone: an empty array can be cast to one of any element.
        if Value.self == [UInt8].self, let value = value as? [UInt8] { return .bytes(value) }
        // A cast that fails costs more than all the rest for these.
        if Value.self == UInt64.self, let value = value as? UInt64 { return Self.integer(value) }
        if Value.self == Int64.self, let value = value as? Int64 { return Self.integer(value) }
        if Value.self == Bool.self, let value = value as? Bool { return .bool(value) }
        switch value {
        case let value as Int: return Self.integer(value)
        case let value as String: return .text(value)
        case let value as Double: return try double(value)
        case let value as Float: return try float(value)
        case let value as any SortedAsItem:
            return try value.sortedItem { try inner(nil).item(of: $0) }
        default:
            if let bytes = FoundationData.bytes(of: value) {
                return .bytes(bytes)
            }
            let encoder = inner(nil, levels: 0)
            try value.encode(to: encoder)
            return encoder.place.item
        }
    }

    static func integer(_ value: some BinaryInteger) -> Item {
        value < 0 ? .negative(UInt64(truncatingIfNeeded: -1 - value)) : .unsigned(UInt64(truncatingIfNeeded: value))
    }

    private func double(_ value: Double) throws -> Item {
        try check(value.isNaN, value)
        return .double(value)
    }

    private func float(_ value: Float) throws -> Item {
        try check(value.isNaN, value)
        return .float(value)
    }

    private func check(_ isNaN: Bool, _ value: Any) throws {
        guard isNaN, refusesNaN else { return }
        throw EncodingError.invalidValue(
            value, .init(codingPath: codingPath, debugDescription: "it is not a number (NaN), which equals nothing"))
    }

    func container<Key: CodingKey>(keyedBy _: Key.Type) -> KeyedEncodingContainer<Key> {
        noteReplacedValue()
        if case .map = place.content {} else { place.content = .map([]) }
        return KeyedEncodingContainer(Keyed(encoder: self))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        noteReplacedValue()
        if case .list = place.content {} else { place.content = .list([]) }
        return Unkeyed(encoder: self)
    }

    private func noteReplacedValue() {
        if case .item = place.content { CoderComparison.Script.current.note(CoderComparison.containerReplaced) }
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { Single(encoder: self) }

    // MARK: Containers

    private struct Keyed<Key: CodingKey>: KeyedEncodingContainerProtocol {
        let encoder: ItemEncoder
        var codingPath: [any CodingKey] { encoder.codingPath }

        /// The place of a key. A key that is encoded again gets the new value.
        private func take(_ key: any CodingKey) -> ItemEncoder {
            let inner = encoder.inner(key)
            guard case .map(var entries) = encoder.place.content else { return inner }
            encoder.place.content = nil
            entries.removeAll { $0.key == key.stringValue }
            entries.append((key.stringValue, inner.place))
            encoder.place.content = .map(entries)
            return inner
        }

        private func takeForContainer(_ key: Key) -> ItemEncoder {
            if case .map(let entries) = encoder.place.content, entries.contains(where: { $0.key == key.stringValue }) {
                CoderComparison.Script.current.note(CoderComparison.containerReplaced)
            }
            return take(key)
        }

        func encodeNil(forKey key: Key) { take(key).place.content = .item(.null) }
        func encode<Value: Encodable>(_ value: Value, forKey key: Key) throws {
            let inner = take(key)
            inner.place.content = .item(try inner.item(of: value))
        }
        func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type, forKey key: Key
        ) -> KeyedEncodingContainer<Nested> { takeForContainer(key).container(keyedBy: type) }
        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
            takeForContainer(key).unkeyedContainer()
        }
        func superEncoder() -> any Encoder { take(SuperKey()) }
        func superEncoder(forKey key: Key) -> any Encoder { take(key) }
    }

    private struct Unkeyed: UnkeyedEncodingContainer {
        let encoder: ItemEncoder
        var codingPath: [any CodingKey] { encoder.codingPath }
        var count: Int { if case .list(let places) = encoder.place.content { places.count } else { 0 } }

        private func take() -> ItemEncoder {
            let inner = encoder.inner(PositionKey(count))
            guard case .list(var places) = encoder.place.content else { return inner }
            encoder.place.content = nil
            places.append(inner.place)
            encoder.place.content = .list(places)
            return inner
        }

        func encodeNil() { take().place.content = .item(.null) }
        func encode<Value: Encodable>(_ value: Value) throws {
            let inner = take()
            inner.place.content = .item(try inner.item(of: value))
        }
        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type) -> KeyedEncodingContainer<Nested> {
            take().container(keyedBy: type)
        }
        func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { take().unkeyedContainer() }
        func superEncoder() -> any Encoder { take() }
    }

    private struct Single: SingleValueEncodingContainer {
        let encoder: ItemEncoder
        var codingPath: [any CodingKey] { encoder.codingPath }

        private func put(_ item: Item) { encoder.place.content = .item(item) }
        func encodeNil() { put(.null) }
        func encode(_ value: Bool) { put(.bool(value)) }
        func encode(_ value: String) { put(.text(value)) }
        func encode(_ value: Double) throws { put(try encoder.double(value)) }
        func encode(_ value: Float) throws { put(try encoder.float(value)) }
        func encode(_ value: Int) { put(integer(value)) }
        func encode(_ value: Int8) { put(integer(value)) }
        func encode(_ value: Int16) { put(integer(value)) }
        func encode(_ value: Int32) { put(integer(value)) }
        func encode(_ value: Int64) { put(integer(value)) }
        func encode(_ value: UInt) { put(integer(value)) }
        func encode(_ value: UInt8) { put(integer(value)) }
        func encode(_ value: UInt16) { put(integer(value)) }
        func encode(_ value: UInt32) { put(integer(value)) }
        func encode(_ value: UInt64) { put(integer(value)) }
        func encode<Value: Encodable>(_ value: Value) throws { put(try encoder.item(of: value)) }
    }
}

/// Collections whose order differs from process to process. Their elements are written in the order of their bytes.
private protocol SortedAsItem {
    func sortedItem(_ item: (any Encodable) throws -> Item) throws -> Item
}

extension Set: SortedAsItem where Element: Encodable {
    fileprivate func sortedItem(_ item: (any Encodable) throws -> Item) throws -> Item {
        let items = try map { element in
            let item = try item(element)
            return (bytes: item.written, item: item)
        }
        return .array(items.sorted { $0.bytes.lexicographicallyPrecedes($1.bytes) }.map(\.item))
    }
}

extension Dictionary: SortedAsItem where Key: Encodable, Value: Encodable {
    /// As the standard library encodes it: a map for keys such as `String` and `Int`, else keys and values in turn.
    fileprivate func sortedItem(_ item: (any Encodable) throws -> Item) throws -> Item {
        if Key.self is any CodingKeyRepresentable.Type {
            return .map(
                try map { entry in
                    ((entry.key as? any CodingKeyRepresentable)?.codingKey.stringValue ?? "", try item(entry.value))
                })
        }
        let pairs = try map { entry in
            let key = try item(entry.key)
            return (bytes: key.written, items: [key, try item(entry.value)])
        }
        return .array(pairs.sorted { $0.bytes.lexicographicallyPrecedes($1.bytes) }.flatMap(\.items))
    }
}
