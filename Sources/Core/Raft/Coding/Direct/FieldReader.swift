/// Reads a small value from the tokens of a ``CBORIndex`` in their order: see ``DirectAttempt``.
///
/// It is public for the code that `@GeneratedCoding` writes.
@_documentation(visibility: internal)
public struct FieldReader: ~Copyable {
    private typealias GaveUp = DirectAttempt.GaveUp

    // Unsafe: a reader cannot be copied, and lives only within a call that holds the whole, its bytes and its tokens.
    private unowned(unsafe) let whole: CBORDecoder.Whole
    private let all: IndexedBytes
    /// Those of the value.
    private let tokens: UnsafeBufferPointer<CBORIndex.Token>
    private let firstPlace: Int
    /// Of the next token.
    private var place: Int
    /// Where the fields of the current struct or case end.
    private var end = 0

    /// - Throws: if only the type's conformance can tell the result or the error.
    @inline(__always)
    static func read<Value: Decodable>(at place: Int, in form: DirectForm, of whole: CBORDecoder.Whole) throws -> Value
    {
        try whole.index.bytes.withIndexedBytes { all in
            try whole.index.tokens.withTokens(at: place..<whole.index.place(after: place)) { tokens in
                var reader = FieldReader(whole: whole, all: all, tokens: tokens, place: place)
                return try reader.value(in: form)
            }
        }
    }

    private init(whole: CBORDecoder.Whole, all: IndexedBytes, tokens: UnsafeBufferPointer<CBORIndex.Token>, place: Int)
    {
        self.whole = whole
        self.all = all
        self.tokens = tokens
        firstPlace = place
        self.place = place
    }

    @inline(__always)
    private var next: CBORIndex.Token {
        precondition(UInt(bitPattern: place &- firstPlace) < UInt(bitPattern: tokens.count))
        return tokens[place &- firstPlace]
    }

    // MARK: Fields

    // These are compiled with the program's types, which saves the tests and the lookups of types.

    /// Reads the next field.
    @inlinable @inline(__always)
    public mutating func read<Value: Decodable>(_: Value.Type, _ name: String) throws -> Value {
        guard takes(key: name) else { throw mismatch }
        return try value()
    }

    /// Reads the next field if it has this name.
    @inlinable @inline(__always)
    public mutating func read<Value: Decodable>(_: Value?.Type, _ name: String) throws -> Value? {
        guard takes(key: name), !takesNull() else { return nil }
        return .some(try value())
    }

    /// Passes the field of a constant, if it is there.
    public mutating func skip(_ name: String) { if takes(key: name) { place = whole.index.place(after: place) } }

    /// Returns whether the value is this case of an enum. Its fields are then the next ones.
    public mutating func isCase(_ name: String) throws -> Bool {
        guard takes(key: name) else { return false }
        guard case .map(_, end, _) = take() else { throw GaveUp() }
        return true
    }

    /// The error for bytes that only the type's conformance can judge.
    public var mismatch: any Error { GaveUp() }

    @usableFromInline
    mutating func takes(key name: String) -> Bool {
        guard place < end, case .text(let range) = next else { return false }
        var name = name
        let key = all[range]
        guard name.withUTF8({ $0.hasSameBytes(as: key) }) else { return false }
        place += 1
        return true
    }

    // MARK: Values

    @inlinable @inline(__always)
    mutating func value<Value: Decodable>() throws -> Value {
        if Value.self == Int.self { return unsafeBitCast(try int(), to: Value.self) }
        if Value.self == String.self { return unsafeBitCast(try text(), to: Value.self) }
        return try otherValue()
    }

    @usableFromInline
    mutating func int() throws -> Int { try scalar() }

    @usableFromInline
    mutating func otherValue<Value: Decodable>() throws -> Value { try value(in: TypeForm(of: Value.self).direct) }

    mutating func value<Value: Decodable>(in form: DirectForm) throws -> Value {
        func standard<Same: StandardValue>(_: Same.Type, _ reader: inout FieldReader) throws -> Value {
            exactCast(try Same(from: &reader))
        }
        func generated<Same: GeneratedCodable>(_: Same.Type, _ reader: inout FieldReader) throws -> Value {
            exactCast(try Same(fields: &reader))
        }
        switch form {
        case .standard(let type): return try standard(type, &self)
        case .generated(let type):
            guard case .map(_, let ownEnd, _) = take() else { throw GaveUp() }
            let outerEnd = exchange(&end, with: ownEnd)
            let value = try generated(type, &self)
            guard place == ownEnd else { throw GaveUp() }
            end = outerEnd
            return value
        case .uuid:
            guard case .text(let range) = take(), let uuid = FoundationTypes.uuid(from: all[range]) else {
                throw GaveUp()
            }
            return unsafeBitCast(uuid, to: Value.self)
        case .date: return unsafeBitCast(try scalar() as Double, to: Value.self)
        case .data(let type): return FoundationTypes.data(type, from: try bytes())
        case .none:
            defer { place = whole.index.place(after: place) }
            return try CBORDecoder.field(at: place, of: whole)
        }
    }

    @inline(__always)
    private mutating func take() -> CBORIndex.Token {
        defer { place += 1 }
        return next
    }

    @inline(__always)
    mutating func scalar<Scalar: CBORScalar>() throws -> Scalar {
        guard let value = Scalar(take(), in: whole.index) else { throw GaveUp() }
        return value
    }

    @usableFromInline
    mutating func text() throws -> String {
        guard case .text(let range) = take() else { throw GaveUp() }
        return String(decoding: all[range], as: UTF8.self)
    }

    mutating func numberAsText() throws -> Int {
        guard let number = Int(try text()) else { throw GaveUp() }
        return number
    }

    mutating func bytes() throws -> UnsafeBufferPointer<UInt8> {
        guard case .bytes(let range) = take() else { throw GaveUp() }
        return all[range]
    }

    @usableFromInline
    mutating func takesNull() -> Bool {
        guard case .null = next else { return false }
        place += 1
        return true
    }

    // MARK: Collections

    /// Returns the number of elements.
    mutating func beginList() throws -> Int {
        guard case .list(let count, _) = take() else { throw GaveUp() }
        return count
    }

    /// Returns the number of pairs.
    mutating func beginPairs() throws -> Int {
        let count = try beginList()
        guard count.isMultiple(of: 2) else { throw GaveUp() }
        return count / 2
    }

    /// Returns the number of keys.
    mutating func beginMap() throws -> Int {
        guard case .map(let count, _, _) = take() else { throw GaveUp() }
        return count
    }
}
