/// Decodes JSON that a person or another program has written. Its errors say what was expected, and what was found.
///
/// It reads both styles of ``JSONWriter``, so a reply can be sent back.
struct JSONNodeDecoder: Decoder {
    /// One attempt to decode a text.
    final class Pass {
        /// Whether `2.0` is an integer, and `"12.50"` a `Decimal`.
        let convertsNumbers: Bool
        /// Whether it has refused a value that a pass with ``convertsNumbers`` would take.
        var hasRefusedConvertible = false

        init(convertsNumbers: Bool) { self.convertsNumbers = convertsNumbers }

        /// Returns whether a convertible value may be taken, and notes it if not.
        func allowsConversion() -> Bool {
            if !convertsNumbers { hasRefusedConvertible = true }
            return convertsNumbers
        }
    }

    let pass: Pass
    let node: JSONNode
    var codingPath: [any CodingKey] = []
    /// The innermost type that is being decoded.
    var target: Any.Type
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func value<Value: Decodable>(_ type: Value.Type) throws -> Value {
        if type == Bool.self {
            guard case .bool(let value) = node.content else { throw mismatch(Self.form(of: type), of: type) }
            return exactCast(value)
        }
        if type == String.self {
            guard case .string(let value) = node.content else { throw mismatch(Self.form(of: type)) }
            return exactCast(value)
        }
        if type == Double.self { return exactCast(try number(Double.self)) }
        if type == Float.self { return exactCast(try number(Float.self)) }
        if let whole = type as? any FixedWidthInteger.Type { return try integer(whole) }
        guard let readable = ReadableType(type) else {
            return node.isTextOrNumber && ReadableType.wrapsDate(type) ? try wrappedDate(type) : try own(type)
        }
        guard let coded = readable.codedForm(of: node), admits(as: readable) else {
            throw mismatch(readable.expectation)
        }
        return try JSONNodeDecoder(pass: pass, node: coded, codingPath: codingPath, target: type).own(type)
    }

    /// A type that passes its decoder to a `Date` asks for a number, but is read like that date.
    private func wrappedDate<Value: Decodable>(_ type: Value.Type) throws -> Value {
        let value: Value
        do { value = try own(type) } catch {
            guard let seconds = ReadableType.date.codedForm(of: node),
                let converted = try? JSONNodeDecoder(pass: pass, node: seconds, target: type).own(type),
                ReadableType.codesAsDate(converted)
            else { throw error }
            return converted
        }
        if case .number = node.content, ReadableType.codesAsDate(value) {
            throw mismatch(ReadableType.date.expectation)
        }
        return value
    }

    /// Decides about the forms that not every pass takes.
    private func admits(as type: ReadableType) -> Bool {
        if case (.decimal, .string) = (type, node.content) { pass.allowsConversion() } else { true }
    }

    /// Decodes a value by its own conformance.
    private func own<Value: Decodable>(_ type: Value.Type) throws -> Value {
        // A wrapper, such as an optional, has read the same node.
        node.isRead = false
        let value: Value
        let decoder = JSONNodeDecoder(pass: pass, node: node, codingPath: codingPath, target: type)
        do { value = try Value(from: decoder) } catch {
            node.hasOwnError = !(error is DecodingError)
            throw error
        }
        node.hasOwnError = false
        // A type without properties never looks at the value.
        if !node.isRead {
            guard case .object(let fields) = node.content else { throw mismatch("an object for \(type)") }
            (node.isRead, node.unknownFields) = (true, node.unknownFields ?? Set(fields.keys))
        }
        return value
    }

    private func integer<Integer: FixedWidthInteger, Same>(_ type: Integer.Type) throws -> Same {
        guard case .number(var digits) = node.content else { throw mismatch(Self.form(of: type)) }
        if !digits.dropFirst().allSatisfy(\.isNumber) {
            guard let whole = DecimalNumber(digits)?.integerText, pass.allowsConversion() else {
                throw mismatch(Self.form(of: type))
            }
            digits = whole
        }
        guard let value = Integer(digits) else { throw mismatch("an integer from \(type.min) to \(type.max)") }
        return exactCast(value)
    }

    private func number<Number: BinaryFloatingPoint & LosslessStringConvertible>(_ type: Number.Type) throws -> Number {
        if case .string(let text) = node.content, JSONNode.nonFiniteNumbers.contains(text), let value = Number(text) {
            return value
        }
        guard case .number(let text) = node.content else { throw mismatch(Self.form(of: type)) }
        guard let value = Number(text), value.isFinite else { throw mismatch("a number that fits in \(type)") }
        return value
    }

    private func inner(_ node: JSONNode, at key: any CodingKey) -> JSONNodeDecoder {
        JSONNodeDecoder(pass: pass, node: node, codingPath: codingPath + [key], target: target)
    }

    // MARK: Errors

    private static func form(of type: Any.Type) -> String {
        if type == Bool.self { return "true or false" }
        if type == String.self { return "a string" }
        if type == Double.self || type == Float.self { return "a number" }
        return type is any FixedWidthInteger.Type ? "an integer" : "a value for \(type)"
    }

    private func mismatch(_ expected: String, of type: Any.Type? = nil) -> DecodingError {
        let found =
            switch node.content {
            case .null: "null"
            case .bool(let value): "\(value)"
            case .number(let text): String(text.prefix(40))
            case .string: "a string"
            case .list: "a list"
            case .object: "an object"
            }
        let context = DecodingError.Context(
            codingPath: codingPath, debugDescription: "expected \(expected), found \(found)")
        // As in `JSONDecoder`, which makes this exception.
        return node.isNull && type != Bool.self ? .valueNotFound(target, context) : .typeMismatch(target, context)
    }

    private func absence(of expected: String, at key: any CodingKey) -> DecodingError.Context {
        .init(codingPath: codingPath + [key], debugDescription: "expected \(expected), found nothing")
    }

    // MARK: Containers

    func container<Key: CodingKey>(keyedBy _: Key.Type) throws -> KeyedDecodingContainer<Key> {
        node.isRead = true
        guard case .object(let fields) = node.content else {
            if case .string(let name) = node.content, Key(stringValue: name) != nil,
                !"\(target)".hasPrefix("Dictionary")
            {
                throw mismatch("an object for \(target), such as {\"\(name)\":{}}")
            }
            throw mismatch("an object for \(target)")
        }
        // A type may read its value in several steps, each with other keys.
        node.unknownFields = (node.unknownFields ?? Set(fields.keys)).filter { Key(stringValue: $0) == nil }
        return KeyedDecodingContainer(Keyed(decoder: self, fields: fields))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        node.isRead = true
        if case .list(let elements) = node.content { return Unkeyed(decoder: self, elements: elements) }
        guard let bytes else {
            let takesBytes = target == [UInt8].self || TypeForm(of: target).coding == .data
            throw mismatch(takesBytes ? #"bytes in hexadecimal, such as "0x01ff""# : "a list for \(target)")
        }
        return Unkeyed(decoder: self, elements: bytes.map { JSONNode(.number("\($0)")) })
    }

    /// The bytes of a string such as `0x01ff`.
    private var bytes: [Int]? {
        guard case .string(let text) = node.content, text.hasPrefix("0x") else { return nil }
        let digits = text.utf8.dropFirst(2).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
        guard digits.count == text.utf8.count - 2, digits.count.isMultiple(of: 2) else { return nil }
        return stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] }
    }

    func singleValueContainer() -> any SingleValueDecodingContainer {
        node.isRead = true
        return Single(decoder: self)
    }

    private struct Keyed<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let decoder: JSONNodeDecoder
        let fields: [String: JSONNode]
        var codingPath: [any CodingKey] { decoder.codingPath }
        var allKeys: [Key] { fields.keys.sorted().compactMap { Key(stringValue: $0) } }

        private func find(_ key: some CodingKey) -> JSONNode? {
            if decoder.node.unknownFields?.isEmpty == false { decoder.node.askedFields.append(key.stringValue) }
            return fields[key.stringValue]
        }

        private func inner(_ key: some CodingKey, _ form: @autoclosure () -> String) throws -> JSONNodeDecoder {
            guard let node = find(key) else {
                throw DecodingError.keyNotFound(key, decoder.absence(of: form(), at: key))
            }
            return decoder.inner(node, at: key)
        }

        /// As in `JSONDecoder`, a missing key stands for null.
        private func innerOrNull(_ key: some CodingKey) -> JSONNodeDecoder {
            decoder.inner(find(key) ?? JSONNode(.null), at: key)
        }

        func contains(_ key: Key) -> Bool { find(key) != nil }
        func decodeNil(forKey key: Key) throws -> Bool { try inner(key, "a value").node.isNull }
        func decode(_ type: Int128.Type, forKey key: Key) throws -> Int128 { try inner(key, "an integer").value(type) }
        func decode(_ type: UInt128.Type, forKey key: Key) throws -> UInt128 {
            try inner(key, "an integer").value(type)
        }
        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            try inner(key, JSONNodeDecoder.form(of: type)).value(type)
        }
        func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type, forKey key: Key
        ) throws -> KeyedDecodingContainer<Nested> { try inner(key, "an object").container(keyedBy: type) }
        func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
            try inner(key, "a list").unkeyedContainer()
        }
        func superDecoder() throws -> any Decoder {
            decoder.node.unknownFields?.remove(SuperKey().stringValue)
            return innerOrNull(SuperKey())
        }
        func superDecoder(forKey key: Key) throws -> any Decoder { innerOrNull(key) }
    }

    private struct Unkeyed: UnkeyedDecodingContainer {
        let decoder: JSONNodeDecoder
        let elements: [JSONNode]
        var currentIndex = 0
        var codingPath: [any CodingKey] { decoder.codingPath }
        var count: Int? { elements.count }
        var isAtEnd: Bool { currentIndex == elements.count }

        private func next(_ form: @autoclosure () -> String) throws -> JSONNodeDecoder {
            let key = PositionKey(currentIndex)
            guard !isAtEnd else { throw DecodingError.valueNotFound(Any.self, decoder.absence(of: form(), at: key)) }
            return decoder.inner(elements[currentIndex], at: key)
        }

        /// Advances only if the element was read without an error, as the protocol asks.
        private mutating func take<Value>(
            _ form: @autoclosure () -> String, _ read: (JSONNodeDecoder) throws -> Value
        ) throws -> Value {
            let value = try read(next(form()))
            currentIndex += 1
            return value
        }

        mutating func decodeNil() throws -> Bool {
            guard try next("a value").node.isNull else { return false }
            currentIndex += 1
            return true
        }
        mutating func decode(_ type: Int128.Type) throws -> Int128 { try take("an integer") { try $0.value(type) } }
        mutating func decode(_ type: UInt128.Type) throws -> UInt128 { try take("an integer") { try $0.value(type) } }
        mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
            try take(JSONNodeDecoder.form(of: type)) { try $0.value(type) }
        }
        mutating func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type
        ) throws -> KeyedDecodingContainer<Nested> { try take("an object") { try $0.container(keyedBy: type) } }
        mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
            try take("a list") { try $0.unkeyedContainer() }
        }
        mutating func superDecoder() throws -> any Decoder { try take("a value") { $0 } }
    }

    private struct Single: SingleValueDecodingContainer {
        let decoder: JSONNodeDecoder
        var codingPath: [any CodingKey] { decoder.codingPath }

        func decodeNil() -> Bool { decoder.node.isNull }
        func decode(_ type: Int128.Type) throws -> Int128 { try decoder.value(type) }
        func decode(_ type: UInt128.Type) throws -> UInt128 { try decoder.value(type) }
        func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try decoder.value(type) }
    }
}

extension JSONNode {
    fileprivate var isNull: Bool { if case .null = content { true } else { false } }

    fileprivate var isTextOrNumber: Bool {
        switch content {
        case .string, .number: true
        default: false
        }
    }
}
