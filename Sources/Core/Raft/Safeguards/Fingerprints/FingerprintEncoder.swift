/// Adds one value to the sums of a ``Fingerprinter``.
struct FingerprintEncoder: Encoder, SingleValueEncodingContainer {
    /// Deeper fields are left out: a recursive type has ever more of them.
    private static let maximumDepth = 16

    let owner: Fingerprinter
    private(set) var field: Fingerprinter.Field
    /// A hash of the keys and positions that lead to the value.
    private var place: UInt64 = 0
    private var sampleCount = Fingerprinter.sampleCount
    /// How many values this sample stands for.
    private(set) var weight = 1
    private var shape = Fingerprinter.Shape()
    /// False for an array that is no stored property, because its type may have made it from a set.
    fileprivate var isOrdered = true
    /// Set within a key: the sum of all its values but nil, which a new optional field leaves as it is.
    private var wholeKey: Fingerprinter.Field?
    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    init(_ owner: Fingerprinter, _ field: Fingerprinter.Field) {
        self.owner = owner
        self.field = field
    }

    private func add(_ hash: UInt64) {
        let mixed = Fingerprinter.mix(place, hash)
        field.sum &+= mixed
        wholeKey?.sum &+= mixed
    }

    private func inner(_ key: String) -> FingerprintEncoder {
        var inner = self
        (inner.field, inner.shape) = (owner.child(key, of: field), Fingerprinter.Shape())
        return inner
    }

    func encodeNil() { field.sum &+= Fingerprinter.mix(place, 0x6E69_6C6E_696C_6E69) }
    func encode(_ value: Int128) { add(UInt64(truncatingIfNeeded: value)) }
    func encode(_ value: UInt128) { add(UInt64(truncatingIfNeeded: value)) }

    func encode<Value: Encodable>(_ value: Value) throws {
        guard field.depth <= Self.maximumDepth else { return }
        try owner.step(weight: weight)
        // The casts below take most of the time, and a struct or enum that has failed them once always does.
        if Value.self == Int.self { return add(UInt64(truncatingIfNeeded: exactCast(value, as: Int.self))) }
        if Value.self == String.self { return try add(bytes: exactCast(value, as: String.self).utf8) }
        if let shape = owner.knownShape(of: Value.self), shape.style == .struct || shape.style == .enum {
            return try encode(value, shape)
        }
        switch value {
        case let value as Int: add(UInt64(truncatingIfNeeded: value))
        case let value as String: try add(bytes: value.utf8)
        case let value as Bool: add(value ? 1 : 0)
        case let value as Double: add((value.isNaN ? .nan : value).bitPattern)
        case let value as Float: add((value.isNaN ? .nan : Double(value)).bitPattern)
        case let value as any BinaryInteger: add(UInt64(truncatingIfNeeded: value))
        case let value as any SampledCollection: try value.sample(into: self)
        default:
            if let bytes = FoundationTypes.bytes(of: value) { return try add(bytes: bytes) }
            try encode(value, owner.shape(of: value))
        }
    }

    private func encode(_ value: some Encodable, _ shape: Fingerprinter.Shape) throws {
        var same = self
        same.shape = shape
        if shape.style != .optional { same.isOrdered = false }
        try value.encode(to: same)
    }

    // MARK: Collections

    fileprivate func add(bytes: some Collection<UInt8>) throws {
        try owner.step(weight: bytes.count / 16 * weight)
        add(Fingerprinter.mix(StableHash.fnv(bytes.prefix(256 * sampleCount)), UInt64(bytes.count)))
    }

    /// Adds the size of a collection. Returns the encoder of its elements, of which it gets one in `stride`.
    func elements(count: Int) -> (encoder: FingerprintEncoder, stride: Int) {
        add(UInt64(count))
        var inner = inner("[]")
        let stride = max((count + sampleCount - 1) / sampleCount, 1)
        inner.sampleCount = max(sampleCount / max(count, 1), 4)
        inner.weight = min(weight * stride, 1 << 24)
        return (inner, stride)
    }

    fileprivate func skip(count: Int) throws { try owner.step(weight: 8 * count * weight) }

    /// Skips a set or dictionary that has too many keys, and returns false then.
    func samplesKeys(count: Int) throws -> Bool {
        if count <= sampleCount * Fingerprinter.maximumKeyCount / Fingerprinter.sampleCount { return true }
        try skip(count: count)
        return false
    }

    func at(_ position: UInt64) -> FingerprintEncoder {
        var moved = self
        moved.place = Fingerprinter.mix(place, position)
        return moved
    }

    /// Samples by key. The fields of a key do not count for its place, because a program may add some.
    fileprivate func add<Elements: Collection, Key: Encodable>(
        _ all: Elements, key: (Elements.Element) -> Key, _ add: (Elements.Element, FingerprintEncoder) throws -> Void
    ) throws {
        let (elements, stride) = elements(count: all.count)
        guard try samplesKeys(count: all.count) else { return }
        let scratch = owner.child(Fingerprinter.scratch, of: field)
        var keys = FingerprintEncoder(owner, scratch)
        let whole = Fingerprinter.Field(depth: 0)
        (keys.weight, keys.sampleCount, keys.wholeKey) = (0, 4, whole)
        for element in all {
            (scratch.sum, whole.sum) = (0, 0)
            try keys.encode(key(element))
            if (whole.sum &+ 1) % UInt64(stride) == 0 { try add(element, elements.at(scratch.sum)) }
        }
    }

    func add(key: some Encodable, value: some Encodable) throws {
        try inner("(key)").encode(key)
        try encode(value)
    }

    // MARK: Containers

    func container<Key: CodingKey>(keyedBy _: Key.Type) -> KeyedEncodingContainer<Key> {
        KeyedEncodingContainer(Keyed(encoder: self))
    }
    func unkeyedContainer() -> any UnkeyedEncodingContainer { Unkeyed(encoder: self) }
    func singleValueContainer() -> any SingleValueEncodingContainer { self }

    private struct Keyed<Key: CodingKey>: KeyedEncodingContainerProtocol {
        let encoder: FingerprintEncoder
        var codingPath: [any CodingKey] { [] }

        private func take(_ key: Key) -> FingerprintEncoder {
            // Another case is another value, and not another field.
            if encoder.shape.style == .enum { encoder.add(StableHash.fnv(key.stringValue.utf8)) }
            return encoder.inner(key.stringValue)
        }

        func encodeNil(forKey key: Key) { take(key).encodeNil() }
        func encode(_ value: Int128, forKey key: Key) { take(key).encode(value) }
        func encode(_ value: UInt128, forKey key: Key) { take(key).encode(value) }
        func encode<Value: Encodable>(_ value: Value, forKey key: Key) throws {
            var inner = take(key)
            inner.isOrdered = encoder.shape.properties[key.stringValue] == Value.self
            try inner.encode(value)
        }
        func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type, forKey key: Key
        ) -> KeyedEncodingContainer<Nested> { take(key).container(keyedBy: type) }
        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer { take(key).unkeyedContainer() }
        func superEncoder() -> any Encoder { encoder.inner("super") }
        func superEncoder(forKey key: Key) -> any Encoder { take(key) }

        // The defaults leave nil out, which would look like a field that the program does not have.
        func encodeIfPresent<Value: Encodable>(_ value: Value?, forKey key: Key) throws {
            try encode(value, forKey: key)
        }
        func encodeIfPresent(_ value: Bool?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: String?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: Double?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: Float?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: Int?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: Int8?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: Int16?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: Int32?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: Int64?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: UInt?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: UInt8?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: UInt16?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: UInt32?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: UInt64?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: Int128?, forKey key: Key) throws { try encode(value, forKey: key) }
        func encodeIfPresent(_ value: UInt128?, forKey key: Key) throws { try encode(value, forKey: key) }
    }

    /// Ignores the order, because a type with its own coding may write the elements of a set.
    private struct Unkeyed: UnkeyedEncodingContainer {
        let encoder: FingerprintEncoder
        var count = 0
        var codingPath: [any CodingKey] { [] }

        private mutating func take() -> FingerprintEncoder {
            count += 1
            encoder.add(1)
            return encoder.inner("[]")
        }

        mutating func encodeNil() { take().encodeNil() }
        mutating func encode(_ value: Int128) { take().encode(value) }
        mutating func encode(_ value: UInt128) { take().encode(value) }
        mutating func encode<Value: Encodable>(_ value: Value) throws { try take().encode(value) }
        mutating func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type) -> KeyedEncodingContainer<Nested> {
            take().container(keyedBy: type)
        }
        mutating func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { take().unkeyedContainer() }
        mutating func superEncoder() -> any Encoder { take() }
    }
}

private protocol SampledCollection {
    func sample(into encoder: FingerprintEncoder) throws
}

extension Array: SampledCollection where Element: Encodable {
    fileprivate func sample(into encoder: FingerprintEncoder) throws {
        encoder.field.isOrdered = encoder.isOrdered && encoder.field.isOrdered != false
        if Element.self == UInt8.self, let bytes = self as? [UInt8] {
            return try encoder.add(bytes: encoder.isOrdered || count > 256 ? bytes : bytes.sorted())
        }
        let (elements, step) = encoder.elements(count: count)
        guard encoder.isOrdered else {
            return step == 1 ? try forEach(elements.encode) : try encoder.skip(count: count)
        }
        // From the end, where the replayed entries have most likely written.
        for at in stride(from: count - 1, through: 0, by: -step) { try elements.at(UInt64(at)).encode(self[at]) }
    }
}

extension Set: SampledCollection where Element: Encodable {
    fileprivate func sample(into encoder: FingerprintEncoder) throws {
        try encoder.add(self, key: { $0 }, { try $1.encode($0) })
    }
}

extension Dictionary: SampledCollection where Key: Encodable, Value: Encodable {
    fileprivate func sample(into encoder: FingerprintEncoder) throws {
        try encoder.add(self, key: { $0.key }, { try $1.add(key: $0.key, value: $0.value) })
    }
}
