/// Hashes one container: the sum of the hashes of its values, each mixed with its key or position.
final class DigestEncoder: Encoder {
    typealias Part = CodedDigest.Part

    private enum Place {
        case field(String)
        case position(Int)
    }

    let walk: DigestWalk
    /// Of the type that is encoding itself.
    private let shape: TypeShape
    let depth: Int
    private let ignoresOrder: Bool
    var sum: UInt64 = 0
    private var count = 0
    private var parts: [Part] = []
    private var single: Part?
    /// They are filled after they were handed out.
    private var nested: [(Place, DigestEncoder)] = []

    var codingPath: [any CodingKey] { [] }
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    init(_ walk: DigestWalk, _ shape: TypeShape, depth: Int, ignoresOrder: Bool) {
        self.walk = walk
        self.shape = shape
        self.depth = depth
        self.ignoresOrder =
            ignoresOrder || shape.mayWrapUnordered || shape.isUnordered || shape.orderedProperties != nil
    }

    /// The keys that a value encodes, without a look at what is below them. Nil if it has no keys.
    static func fieldNames<Value: Encodable>(of value: Value) -> Set<String>? {
        let walk = DigestWalk(keepsParts: true) { _ in true }
        let encoder = DigestEncoder(walk, .of(Value.self), depth: .max, ignoresOrder: false)
        guard (try? value.encode(to: encoder)) != nil, encoder.single == nil, encoder.count == 0 else { return nil }
        return Set(encoder.finish().parts.map { String($0.name.dropFirst()) })
    }

    func finish() -> Part {
        if let single { return single }
        for (place, encoder) in nested { add(encoder.finish(), at: place) }
        if shape.isUnordered { parts.sort { $0.name < $1.name } }
        return Part(digest: StableHash.mix(6, sum), parts: parts)
    }

    func add(key: some Encodable, value: some Encodable) throws {
        let key = try walk.part(of: key, depth: depth)
        add(try walk.part(of: value, depth: depth), key.digest, "[\(key.summary)]")
    }

    private func add(_ part: Part, _ key: UInt64, _ name: @autoclosure () -> String) {
        sum &+= StableHash.mix(key, part.digest)
        guard walk.keepsParts else { return }
        parts.append(part)
        parts[parts.count - 1].name = name()
    }

    private func add(_ part: Part, at place: Place) {
        switch place {
        case .field(let name): if part.digest != DigestWalk.null.digest { add(part, StableHash.of(name), ".\(name)") }
        case .position where ignoresOrder: add(part, 0, "[\(part.summary)]")
        case .position(let position): add(part, UInt64(position), "[\(position)]")
        }
    }

    /// A type that has a set may encode `Array(set)`. Only its other stored properties certainly have an order.
    private func add(value: some Encodable, at place: Place) throws {
        var ignoresOrder = shape.orderedProperties != nil && !shape.isUnordered
        if case .field(let name) = place { ignoresOrder = shape.orderedProperties?.contains(name) == false }
        add(try walk.part(of: value, depth: depth, ignoresOrder: ignoresOrder), at: place)
    }

    private func inner(at place: Place) -> DigestEncoder {
        let encoder = DigestEncoder(walk, shape, depth: depth, ignoresOrder: false)
        nested.append((place, encoder))
        return encoder
    }

    private func nextPosition() -> Place {
        count += 1
        return .position(count - 1)
    }

    // MARK: Containers

    func container<Key: CodingKey>(keyedBy _: Key.Type) -> KeyedEncodingContainer<Key> {
        KeyedEncodingContainer(Keyed(encoder: self))
    }
    func unkeyedContainer() -> any UnkeyedEncodingContainer { Unkeyed(encoder: self) }
    func singleValueContainer() -> any SingleValueEncodingContainer { Single(encoder: self) }

    private struct Keyed<Key: CodingKey>: KeyedEncodingContainerProtocol {
        let encoder: DigestEncoder
        var codingPath: [any CodingKey] { [] }

        func encodeNil(forKey key: Key) {}
        func encode(_ value: Int128, forKey key: Key) throws {
            try encoder.add(value: value, at: .field(key.stringValue))
        }
        func encode(_ value: UInt128, forKey key: Key) throws {
            try encoder.add(value: value, at: .field(key.stringValue))
        }
        func encode<Value: Encodable>(_ value: Value, forKey key: Key) throws {
            try encoder.add(value: value, at: .field(key.stringValue))
        }
        func nestedContainer<Nested: CodingKey>(
            keyedBy type: Nested.Type, forKey key: Key
        ) -> KeyedEncodingContainer<Nested> { superEncoder(forKey: key).container(keyedBy: type) }
        func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
            superEncoder(forKey: key).unkeyedContainer()
        }
        func superEncoder() -> any Encoder { encoder.inner(at: .field("super")) }
        func superEncoder(forKey key: Key) -> any Encoder { encoder.inner(at: .field(key.stringValue)) }
    }

    private struct Unkeyed: UnkeyedEncodingContainer {
        let encoder: DigestEncoder
        var codingPath: [any CodingKey] { [] }
        var count: Int { encoder.count }

        func encodeNil() { encoder.add(DigestWalk.null, at: encoder.nextPosition()) }
        func encode(_ value: Int128) throws { try encoder.add(value: value, at: encoder.nextPosition()) }
        func encode(_ value: UInt128) throws { try encoder.add(value: value, at: encoder.nextPosition()) }
        func encode<Value: Encodable>(_ value: Value) throws {
            try encoder.add(value: value, at: encoder.nextPosition())
        }
        /// Foundation's `Data` calls this.
        func encode<Bytes: Sequence>(contentsOf bytes: Bytes) throws where Bytes.Element == UInt8 {
            try encode(Array(bytes))
        }
        func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type) -> KeyedEncodingContainer<Nested> {
            superEncoder().container(keyedBy: type)
        }
        func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { superEncoder().unkeyedContainer() }
        func superEncoder() -> any Encoder { encoder.inner(at: encoder.nextPosition()) }
    }

    private struct Single: SingleValueEncodingContainer {
        let encoder: DigestEncoder
        var codingPath: [any CodingKey] { [] }
        private var walk: DigestWalk { encoder.walk }

        func encodeNil() { encoder.single = DigestWalk.null }
        func encode(_ value: Bool) { encoder.single = walk.part(flag: value) }
        func encode(_ value: String) throws { encoder.single = try walk.part(text: value) }
        func encode(_ value: Double) { encoder.single = walk.part(number: value) }
        func encode(_ value: Float) { encoder.single = walk.part(number: Double(value)) }
        func encode(_ value: Int) { encoder.single = walk.part(integer: value) }
        func encode(_ value: Int8) { encoder.single = walk.part(integer: value) }
        func encode(_ value: Int16) { encoder.single = walk.part(integer: value) }
        func encode(_ value: Int32) { encoder.single = walk.part(integer: value) }
        func encode(_ value: Int64) { encoder.single = walk.part(integer: value) }
        func encode(_ value: UInt) { encoder.single = walk.part(integer: value) }
        func encode(_ value: UInt8) { encoder.single = walk.part(integer: value) }
        func encode(_ value: UInt16) { encoder.single = walk.part(integer: value) }
        func encode(_ value: UInt32) { encoder.single = walk.part(integer: value) }
        func encode(_ value: UInt64) { encoder.single = walk.part(integer: value) }
        func encode(_ value: Int128) throws { encoder.single = try walk.part(wide: value) }
        func encode(_ value: UInt128) throws { encoder.single = try walk.part(wide: value) }
        func encode<Value: Encodable>(_ value: Value) throws {
            encoder.single = try walk.part(of: value, depth: encoder.depth, ignoresOrder: encoder.ignoresOrder)
        }
    }
}
