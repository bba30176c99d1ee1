/// Makes up a value of a type, by answering each request of its `init(from:)`.
///
/// A type may trap on such an answer, so use this only within a ``DecoderProbe``.
struct SampleDecoder: Decoder {
    /// The choices for one value. Equal numbers give equal choices.
    ///
    /// Sample 0 has zeros, nil, empty collections and first cases. Sample 1 has none of these, so most types need only the two.
    /// The others are random.
    final class Sample {
        private static let maximumValueCount = 3000
        private static let maximumDepth = 24
        private static let attemptCount = 6
        private static let texts = [
            "a", "b", "", "1", "Ab c", "a@b.example", "https://a.example/b", String(repeating: "long ", count: 60),
            "DE", "EUR", "00ff00ff", "2020-01-01T00:00:00Z",
        ]
        private static let numbers = [0, 1, 1, 2, 2, 3, 4, 5, 7, 100, 1001, 100_000, -1]
        private static let largeNumber = 10_000_000

        private let number: Int
        /// Texts for which the type may look.
        private let hints: [String]
        private var state: UInt64
        private var valueCount = 0
        /// The types that are being made, outermost first.
        private var path: [ObjectIdentifier] = []
        private var retryCount = 0

        /// The types that have accepted their answers, and those that have refused several in a row.
        private(set) var made: Set<ObjectIdentifier> = []
        private(set) var failed: Set<ObjectIdentifier> = []
        /// Of the outermost type: the names in its enums of keys, and the stored keys that it has asked for, by their names.
        fileprivate(set) var listedKeys: Set<String> = []
        fileprivate(set) var askedKeys: [String: String] = [:]
        /// Whether the outermost type has read a text, by which it may choose what else it reads.
        private(set) var hasReadText = false

        init(_ number: Int, hints: [String] = []) {
            self.hints = number < 2 ? [] : hints
            self.number = number
            state = UInt64(number)
        }

        fileprivate var isOutermost: Bool { path.count == 1 }
        private var isOutermostList: Bool { path.count == 2 }

        /// Returns a number below the count.
        fileprivate func choose(among count: Int) -> Int {
            if number < 2, retryCount == 0 { return number == 0 ? 0 : count - 1 }
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % count
        }

        /// The number of elements in a collection. It ends a type that contains itself.
        fileprivate func chooseCount() -> Int {
            guard Set(path).count == path.count || path.count < 5, valueCount < Self.maximumValueCount / 2 else {
                return 0
            }
            // Some values are rebuilt only from longer lists.
            return number >= 32 && isOutermostList ? choose(among: 3) * 6 : choose(among: 3)
        }

        private func chooseNumber() -> Int {
            if number < 2, retryCount == 0 { return number }
            // Most types are done before the late samples, and need not count that far.
            if number >= 32, choose(among: 3) == 0 { return Self.largeNumber }
            return Self.numbers[choose(among: Self.numbers.count)]
        }

        private func chooseText() -> String {
            if number < 2, retryCount == 0 { return Self.texts[number] }
            let texts = hints.isEmpty || choose(among: 2) == 0 ? Self.texts : hints
            return texts[choose(among: texts.count)]
        }

        func make<Value: Decodable>(_ type: Value.Type) throws -> Value {
            valueCount += 1
            if let value = try scalar(type) { return value }
            path.append(ObjectIdentifier(type))
            let outerRetryCount = retryCount
            defer {
                path.removeLast()
                retryCount = outerRetryCount
            }
            for _ in 0..<Self.attemptCount where valueCount < Self.maximumValueCount && path.count < Self.maximumDepth {
                if let value = try? composed(type) {
                    made.insert(ObjectIdentifier(type))
                    return value
                }
                valueCount += 1
                retryCount += 1
            }
            failed.insert(ObjectIdentifier(type))
            throw DecodingError.dataCorrupted(.init(codingPath: [], debugDescription: "no sample fits \(type)"))
        }

        /// Also the types that would refuse nearly any answer.
        private func scalar<Value: Decodable>(_ type: Value.Type) throws -> Value? {
            func integer<Same: FixedWidthInteger>(_: Same.Type) -> Value { exactCast(Same(clamping: chooseNumber())) }
            if type == Bool.self { return exactCast(choose(among: 2) == 1, as: Value.self) }
            if type == Double.self { return exactCast(Double(chooseNumber()), as: Value.self) }
            if type == Float.self { return exactCast(Float(chooseNumber()), as: Value.self) }
            if let type = type as? any FixedWidthInteger.Type { return integer(type) }
            if type == String.self {
                if isOutermost { hasReadText = true }
                return exactCast(chooseText(), as: Value.self)
            }
            switch ReadableType(type) {
            case .decimal: return try CodedValue.value(type, fromJSON: "\(chooseNumber())")
            case .url: return try CodedValue.value(type, fromJSON: "\"https://a.example/\(chooseNumber())\"")
            default: break
            }
            guard ["Foundation.UUID", "FoundationEssentials.UUID"].contains(String(reflecting: type)) else {
                return nil
            }
            return try CodedValue.value(type, fromJSON: "\"00000000-0000-0000-0000-00000000000\(choose(among: 3))\"")
        }

        private func composed<Value: Decodable>(_ type: Value.Type) throws -> Value {
            if let cases = EnumCase.values(of: type), !cases.isEmpty { return cases[choose(among: cases.count)] }
            if let dictionary = type as? any SampledDictionary.Type, let value = try dictionary.make(self) as? Value {
                return value
            }
            return try Value(from: SampleDecoder(sample: self, isEnum: TypeField.Kind(of: type) == .enumeration))
        }
    }

    let sample: Sample
    /// An enum expects a single key.
    var isEnum = false
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key: CodingKey>(keyedBy _: Key.Type) -> KeyedDecodingContainer<Key> {
        var keys =
            EnumCase.values(of: Key.self)
            ?? ["1", "2"].prefix(sample.chooseCount()).compactMap { Key(stringValue: $0) }
        let listed = sample.isOutermost ? EnumCase.all(ofKeys: Key.self) ?? [] : []
        sample.listedKeys.formUnion(listed.map(\.name))
        let names = Dictionary(listed.map { ($0.stored, $0.name) }) { first, _ in first }
        if isEnum, !keys.isEmpty { keys = [keys[sample.choose(among: keys.count)]] }
        return KeyedDecodingContainer(Keyed(sample: sample, allKeys: keys, names: names))
    }
    func unkeyedContainer() -> any UnkeyedDecodingContainer { Unkeyed(sample: sample, count: sample.chooseCount()) }
    func singleValueContainer() -> any SingleValueDecodingContainer { Single(sample: sample) }

    private struct Keyed<Key: CodingKey>: KeyedDecodingContainerProtocol {
        let sample: Sample
        let allKeys: [Key]
        /// The names in Swift, by the stored ones.
        let names: [String: String]
        var codingPath: [any CodingKey] { [] }

        private func ask(for key: Key) -> SampleDecoder {
            if sample.isOutermost { sample.askedKeys[names[key.stringValue] ?? key.stringValue] = key.stringValue }
            return SampleDecoder(sample: sample)
        }

        /// Mostly true, because an optional property is nil if either this or `decodeNil` says so.
        func contains(_ key: Key) -> Bool { ask(for: key).sample.chooseCount() > 0 || sample.choose(among: 2) == 1 }
        func decodeNil(forKey key: Key) -> Bool { ask(for: key).sample.chooseCount() == 0 }
        func decode(_ type: Int128.Type, forKey key: Key) throws -> Int128 { try ask(for: key).sample.make(type) }
        func decode(_ type: UInt128.Type, forKey key: Key) throws -> UInt128 { try ask(for: key).sample.make(type) }
        func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
            try ask(for: key).sample.make(type)
        }
        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type, forKey key: Key)
            -> KeyedDecodingContainer<Nested>
        {
            ask(for: key).container(keyedBy: type)
        }
        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedDecodingContainer {
            ask(for: key).unkeyedContainer()
        }
        func superDecoder() -> any Decoder { SampleDecoder(sample: sample) }
        func superDecoder(forKey key: Key) -> any Decoder { ask(for: key) }
    }

    /// It answers beyond its count, for a type that reads a fixed number of values.
    private struct Unkeyed: UnkeyedDecodingContainer {
        let sample: Sample
        let count: Int?
        var currentIndex = 0
        var codingPath: [any CodingKey] { [] }
        var isAtEnd: Bool { currentIndex >= count ?? 0 }

        private mutating func next() -> SampleDecoder {
            currentIndex += 1
            return SampleDecoder(sample: sample)
        }

        func decodeNil() -> Bool { false }
        mutating func decode(_ type: Int128.Type) throws -> Int128 { try next().sample.make(type) }
        mutating func decode(_ type: UInt128.Type) throws -> UInt128 { try next().sample.make(type) }
        mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try next().sample.make(type) }
        mutating func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type) -> KeyedDecodingContainer<Nested> {
            next().container(keyedBy: type)
        }
        mutating func nestedUnkeyedContainer() -> any UnkeyedDecodingContainer { next().unkeyedContainer() }
        mutating func superDecoder() -> any Decoder { next() }
    }

    private struct Single: SingleValueDecodingContainer {
        let sample: Sample
        var codingPath: [any CodingKey] { [] }

        func decodeNil() -> Bool { sample.chooseCount() == 0 }
        func decode(_ type: Int128.Type) throws -> Int128 { try sample.make(type) }
        func decode(_ type: UInt128.Type) throws -> UInt128 { try sample.make(type) }
        func decode<Value: Decodable>(_ type: Value.Type) throws -> Value { try sample.make(type) }
    }
}

/// A dictionary's own decoder would need keys that its type of keys accepts.
private protocol SampledDictionary {
    static func make(_ sample: SampleDecoder.Sample) throws -> Self
}

extension Dictionary: SampledDictionary where Key: Decodable, Value: Decodable {
    fileprivate static func make(_ sample: SampleDecoder.Sample) throws -> Self {
        let pairs = try (0..<sample.chooseCount()).map { _ in (try sample.make(Key.self), try sample.make(Value.self)) }
        return Self(pairs) { first, _ in first }
    }
}
