@testable internal import Raft

/// Turns an ``Item`` into a `Decodable` value.
struct ItemDecoder: Decoder {
    let item: Item
    private let path: CodingPath
    var codingPath: [any CodingKey] { path.keys }
    private let unknownFields: UnknownFields
    /// Of a map.
    private let unknownKeys: UnknownKeys?
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    private init(_ item: Item, _ path: CodingPath, _ unknownFields: UnknownFields) {
        self.item = item
        self.path = path
        self.unknownFields = unknownFields
        unknownKeys = if case .map(let entries) = item { UnknownKeys(entries.map(\.key), at: path) } else { nil }
    }

    /// - Parameter ignoresUnknownFields: Whether fields that the type does not have are left out. Otherwise they are an error.
    static func value<Value: Decodable>(
        _ type: Value.Type, of item: Item, ignoresUnknownFields: Bool = false
    ) throws -> Value {
        let unknownFields = UnknownFields()
        var refusal: DecodingError? { ignoresUnknownFields ? nil : unknownFields.error }
        let value: Value
        // An unknown field explains best why a newer value cannot be read, for example a new case of an enumeration.
        do { value = try ItemDecoder(item, CodingPath(), unknownFields).value(type) } catch { throw refusal ?? error }
        if let refusal { throw refusal }
        return value
    }

    private func inner(_ item: Item, _ key: any CodingKey) -> ItemDecoder {
        ItemDecoder(item, path.appending(key), unknownFields)
    }

    private func value<Value: Decodable>(_ type: Value.Type) throws -> Value {
        if type == [UInt8].self, let value = try bytes(type) as? Value { return value }
        if let value = try FoundationData.make(type, from: { try bytes(type)[...] }) {
            return value
        }
        let value = try Value(from: self)
        if let unknownKeys {
            unknownKeys.finish()
            unknownFields.note(unknownKeys)
        }
        return value
    }

    /// Reads bytes in either form.
    private func bytes(_ type: Any.Type) throws -> [UInt8] {
        switch item {
        case .bytes(let bytes), .numbers(let bytes): return bytes
        case .array(let items):
            return try items.map { item in
                guard case .unsigned(let number) = item, number <= 255 else { throw mismatch(type) }
                return UInt8(number)
            }
        default: throw mismatch(type)
        }
    }

    private func mismatch(_ type: Any.Type) -> DecodingError {
        let found =
            switch item {
            case .null: "null"
            case .bool: "a Boolean"
            case .unsigned, .negative: "an integer"
            case .float, .double: "a floating-point number"
            case .bytes: "bytes"
            case .text: "text"
            case .array, .numbers: "a list"
            case .map: "keys and values"
            }
        return .typeMismatch(type, .init(codingPath: codingPath, debugDescription: "\(type) expected, found \(found)"))
    }

    private func integer<Number: FixedWidthInteger>(_ type: Number.Type) throws -> Number {
        let value: Number? =
            switch item {
            case .unsigned(let value): Number(exactly: value)
            case .negative(let value): Number(exactly: value).flatMap { Number(exactly: -1 - Int128($0)) }
            default: throw mismatch(type)
            }
        guard let value else {
            throw DecodingError.dataCorrupted(
                .init(codingPath: codingPath, debugDescription: "the number does not fit in \(type)"))
        }
        return value
    }

    private func number<Number: BinaryFloatingPoint>(_ type: Number.Type) throws -> Number {
        switch item {
        case .float(let value): Number(value)
        case .double(let value): Number(value)
        case .unsigned(let value): Number(value)
        case .negative(let value): -1 - Number(value)
        default: throw mismatch(type)
        }
    }

    func container<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
        guard case .map(let entries) = item else { throw mismatch([String: Any].self) }
        if let unknownKeys {
            unknownKeys.read(by: type)
            unknownFields.note(unknownKeys)
        }
        let found = Dictionary(entries.map { ($0.key, $0.value) }) { first, _ in first }
        return KeyedDecodingContainer(Keyed(decoder: self, entries: found))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        switch item {
        case .array(let items): Unkeyed(decoder: self, items: items)
        // A type may pass its decoder to `Data.init(from:)` or `Array.init(from:)`.
        case .bytes(let bytes), .numbers(let bytes): Unkeyed(decoder: self, items: bytes.map { .unsigned(UInt64($0)) })
        default: throw mismatch([Any].self)
        }
    }

    func singleValueContainer() -> any SingleValueDecodingContainer { Single(decoder: self) }

    // MARK: Containers

    private struct Keyed<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let decoder: ItemDecoder
        let entries: [String: Item]
        var codingPath: [any CodingKey] { decoder.codingPath }
        var allKeys: [Key] { entries.keys.sorted().compactMap { Key(stringValue: $0) } }

        private func inner(_ key: any CodingKey) throws -> ItemDecoder {
            guard let item = entries[key.stringValue] else {
                throw DecodingError.keyNotFound(
                    key, .init(codingPath: codingPath, debugDescription: "there is no \"\(key.stringValue)\""))
            }
            return decoder.inner(item, key)
        }

        func contains(_ key: Key) -> Bool { entries[key.stringValue] != nil }
        func decodeNil(forKey key: Key) throws -> Bool { if case .null = try inner(key).item { true } else { false } }
        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            try inner(key).value(type)
        }
        // The usual types skip the searches for conformances, and a container.
        func decode(_ type: Int.Type, forKey key: Key) throws -> Int { try inner(key).integer(type) }
        func decode(_ type: Int64.Type, forKey key: Key) throws -> Int64 { try inner(key).integer(type) }
        func decode(_ type: UInt64.Type, forKey key: Key) throws -> UInt64 { try inner(key).integer(type) }
        func decode(_ type: Bool.Type, forKey key: Key) throws -> Bool { try Single(decoder: inner(key)).decode(type) }
        func decode(_ type: String.Type, forKey key: Key) throws -> String {
            try Single(decoder: inner(key)).decode(type)
        }
        func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type, forKey key: Key
        ) throws -> KeyedDecodingContainer<Nested> { try inner(key).container(keyedBy: type) }
        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
            try inner(key).unkeyedContainer()
        }
        func superDecoder() throws -> any Decoder { try inner(SuperKey()) }
        func superDecoder(forKey key: Key) throws -> any Decoder { try inner(key) }
    }

    private struct Unkeyed: UnkeyedDecodingContainer {
        let decoder: ItemDecoder
        let items: [Item]
        var codingPath: [any CodingKey] { decoder.codingPath }
        var count: Int? { items.count }
        var isAtEnd: Bool { currentIndex == items.count }
        private(set) var currentIndex = 0

        init(decoder: ItemDecoder, items: [Item]) {
            self.decoder = decoder
            self.items = items
        }

        private var next: ItemDecoder {
            get throws {
                guard !isAtEnd else {
                    throw DecodingError.valueNotFound(
                        Any.self, .init(codingPath: codingPath, debugDescription: "the list has \(items.count) values"))
                }
                return decoder.inner(items[currentIndex], PositionKey(currentIndex))
            }
        }

        /// Goes on only when `read` does not throw, as the protocol asks.
        private mutating func take<Value>(_ read: (ItemDecoder) throws -> Value) throws -> Value {
            let value = try read(try next)
            currentIndex += 1
            return value
        }

        mutating func decodeNil() throws -> Bool {
            guard case .null = try next.item else { return false }
            currentIndex += 1
            return true
        }
        mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try take { try $0.value(type) } }
        mutating func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type
        ) throws -> KeyedDecodingContainer<Nested> { try take { try $0.container(keyedBy: type) } }
        mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
            try take { try $0.unkeyedContainer() }
        }
        mutating func superDecoder() throws -> any Decoder { try take { $0 } }
    }

    private struct Single: SingleValueDecodingContainer {
        let decoder: ItemDecoder
        var codingPath: [any CodingKey] { decoder.codingPath }

        func decodeNil() -> Bool { if case .null = decoder.item { true } else { false } }
        func decode(_ type: Bool.Type) throws -> Bool {
            guard case .bool(let value) = decoder.item else { throw decoder.mismatch(type) }
            return value
        }
        func decode(_ type: String.Type) throws -> String {
            guard case .text(let value) = decoder.item else { throw decoder.mismatch(type) }
            return value
        }
        func decode(_ type: Double.Type) throws -> Double { try decoder.number(type) }
        func decode(_ type: Float.Type) throws -> Float { try decoder.number(type) }
        func decode(_ type: Int.Type) throws -> Int { try decoder.integer(type) }
        func decode(_ type: Int8.Type) throws -> Int8 { try decoder.integer(type) }
        func decode(_ type: Int16.Type) throws -> Int16 { try decoder.integer(type) }
        func decode(_ type: Int32.Type) throws -> Int32 { try decoder.integer(type) }
        func decode(_ type: Int64.Type) throws -> Int64 { try decoder.integer(type) }
        func decode(_ type: UInt.Type) throws -> UInt { try decoder.integer(type) }
        func decode(_ type: UInt8.Type) throws -> UInt8 { try decoder.integer(type) }
        func decode(_ type: UInt16.Type) throws -> UInt16 { try decoder.integer(type) }
        func decode(_ type: UInt32.Type) throws -> UInt32 { try decoder.integer(type) }
        func decode(_ type: UInt64.Type) throws -> UInt64 { try decoder.integer(type) }
        func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try decoder.value(type) }
    }
}
