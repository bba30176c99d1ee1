/// Appends the final bytes of a small value to a ``CBORDraft``: see ``DirectAttempt``.
///
/// It is public for the code that `@GeneratedCoding` writes.
@_documentation(visibility: internal)
public struct FieldWriter: ~Copyable {
    private typealias GaveUp = DirectAttempt.GaveUp

    /// An element of a set, or a key with its value.
    struct Entry {
        /// What decides the order.
        let key: Range<Int>
        let all: Range<Int>
    }

    /// The map of a struct or a case. Its count is known only at its end.
    private struct Fields {
        var head: Int
        var count = 0
        var lastKey = 0..<0
    }

    // Unsafe: a writer cannot be copied, and lives only within a call that holds the whole.
    private unowned(unsafe) let whole: CBOREncoder.Whole
    /// Those of the draft, which has none meanwhile.
    var bytes = UniqueBuffer<UInt8>()
    /// Larger values need the encoder, which bounds their memory and notes their collections for a snapshot.
    private let limit: Int
    /// The number of containers around the next value.
    private var depth: Int
    private let maximumDepth: Int
    private var fields = Fields(head: 0)

    /// Appends a value to the draft, and returns its place there.
    ///
    /// - Throws: if only the type's conformance can tell the bytes or the error. The draft may have grown.
    @inline(__always)
    static func write(_ value: some Encodable, in form: DirectForm, depth: Int, to whole: CBOREncoder.Whole) throws
        -> Range<Int>
    {
        let start = whole.draft.mark.byteCount
        var writer = FieldWriter(whole: whole, limit: start + LargeCollections.minimumBytes, depth: depth)
        whole.draft.exchangePieces(with: &writer.bytes)
        defer { whole.draft.exchangePieces(with: &writer.bytes) }
        try writer.write(value, in: form)
        try writer.checkRoom(for: 0)
        return start..<writer.bytes.count
    }

    private init(whole: CBOREncoder.Whole, limit: Int, depth: Int) {
        self.whole = whole
        self.limit = limit
        self.depth = depth
        maximumDepth = whole.maximumDepth
    }

    // MARK: Fields

    // These are compiled with the program's types, which saves the tests and the lookups of types.

    /// Writes a field, whose name must follow the last one.
    @inlinable @inline(__always)
    public mutating func write<Value: Encodable>(_ value: Value, _ name: String) throws {
        try write(key: name)
        try write(value)
    }

    /// Writes a field, unless it is nil.
    @inlinable @inline(__always)
    public mutating func write<Value: Encodable>(_ value: Value?, _ name: String) throws {
        guard let value else { return }
        try write(key: name)
        try write(value)
    }

    /// Begins the case of an enum. Its fields are then the next ones.
    public mutating func beginCase(_ name: String) throws {
        try write(key: name)
        endFields()
        try beginFields()
    }

    @usableFromInline
    mutating func write(key name: String) throws {
        let key = try append(text: name)
        guard fields.count == 0 || bytes.compare(fields.lastKey, key) < 0 else { throw GaveUp() }
        fields.lastKey = key
        fields.count += 1
    }

    @inline(__always)
    private mutating func beginFields() throws {
        fields = Fields(head: bytes.count)
        try begin(CBOR.Major.map, count: 0)
    }

    @inline(__always)
    private mutating func endFields() {
        guard fields.count >= 24 else {
            bytes[fields.head] = CBOR.Major.map | UInt8(fields.count)
            return
        }
        var rest = UniqueBuffer<UInt8>()
        rest.append(fields.head + 1..<bytes.count, of: bytes)
        bytes.removeAll(from: fields.head)
        bytes.appendHead(CBOR.Major.map, UInt64(fields.count))
        bytes.append(0..<rest.count, of: rest)
    }

    // MARK: Values

    @inlinable @inline(__always)
    mutating func write<Value: Encodable>(_ value: Value) throws {
        if Value.self == Int.self { return write(int: unsafeBitCast(value, to: Int.self)) }
        if Value.self == String.self { return try write(text: unsafeBitCast(value, to: String.self)) }
        try write(other: value)
    }

    @usableFromInline
    mutating func write(int: Int) { int.write(into: &bytes) }

    @usableFromInline
    mutating func write<Value: Encodable>(other value: Value) throws {
        try write(value, in: TypeForm(of: Value.self).direct)
    }

    mutating func write<Value: Encodable>(_ value: Value, in form: DirectForm) throws {
        func standard<Same: StandardValue>(_: Same.Type, _ writer: inout FieldWriter) throws {
            try exactCast(value, as: Same.self).write(to: &writer)
        }
        func generated<Same: GeneratedCodable>(_: Same.Type, _ writer: inout FieldWriter) throws {
            try exactCast(value, as: Same.self).write(fields: &writer)
        }
        switch form {
        case .standard(let type): try standard(type, &self)
        case .generated(let type):
            let outerFields = fields
            let outerDepth = depth
            try beginFields()
            try generated(type, &self)
            endFields()
            fields = outerFields
            depth = outerDepth
        case .uuid: FoundationTypes.write(unsafeBitCast(value, to: FoundationTypes.UUIDBytes.self), into: &bytes)
        case .date: try unsafeBitCast(value, to: Double.self).write(to: &self)
        case .data:
            guard let data = FoundationTypes.bytes(of: value, maximumCount: limit - bytes.count) else { throw GaveUp() }
            try write(bytes: data)
        case .none:
            whole.draft.exchangePieces(with: &bytes)
            defer { whole.draft.exchangePieces(with: &bytes) }
            try whole.append(field: value, depth: depth, limit: limit)
        }
    }

    @inline(__always)
    private func checkRoom(for count: Int) throws { guard count < limit - bytes.count else { throw GaveUp() } }

    @usableFromInline
    mutating func write(text: String) throws { _ = try append(text: text) }

    /// Returns the place of the text, without its head.
    @inline(__always)
    mutating func append(text: String) throws -> Range<Int> {
        var text = text
        return try text.withUTF8 { text in
            try checkRoom(for: text.count)
            bytes.appendHead(CBOR.Major.text, UInt64(text.count))
            bytes.append(copying: text)
            return bytes.count - text.count..<bytes.count
        }
    }

    mutating func write(bytes more: [UInt8]) throws {
        try checkRoom(for: more.count)
        bytes.appendHead(CBOR.Major.bytes, UInt64(more.count))
        bytes.append(contentsOf: more[...])
    }

    // MARK: Collections

    @inline(__always)
    mutating func begin(_ major: UInt8, count: Int) throws {
        depth += 1
        guard depth < maximumDepth, count < LargeCollections.minimumCount else { throw GaveUp() }
        try checkRoom(for: count)
        bytes.appendHead(major, UInt64(count))
    }

    mutating func beginPairs(count: Int) throws {
        guard whole.pairs == nil else { throw GaveUp() }
        try begin(CBOR.Major.list, count: 2 * count)
    }

    @inline(__always)
    mutating func end() { depth -= 1 }

    /// - Parameter entries: all that was written since the collection began.
    mutating func end(sorting entries: borrowing UniqueBuffer<Entry>) {
        end()
        guard entries.count > 1 else { return }
        var order = (0..<entries.count).map { entries[$0] }
        order.sort { bytes.compare($0.key, $1.key) < 0 }
        var sorted = UniqueBuffer<UInt8>()
        for entry in order { sorted.append(entry.all, of: bytes) }
        bytes.removeAll(from: entries[0].all.lowerBound)
        bytes.append(0..<sorted.count, of: sorted)
    }
}
