/// One computation of a ``CodedDigest``.
final class DigestWalk {
    typealias Part = CodedDigest.Part

    /// Deeper values are left out, because each level takes stack.
    static let maximumDepth = 100
    static var null: Part { Part(digest: 0, text: "nil") }

    let keepsParts: Bool
    private let allows: (Int) -> Bool
    private(set) var cost = 0
    private(set) var isRefused = false
    private var nextQuestion = 0
    private var shapes: [ObjectIdentifier: TypeShape] = [:]

    init(keepsParts: Bool, allows: @escaping (Int) -> Bool) {
        self.keepsParts = keepsParts
        self.allows = allows
    }

    func spend(_ amount: Int) throws {
        cost += amount
        guard cost >= nextQuestion else { return }
        isRefused = isRefused || !allows(cost)
        if isRefused { throw CodedDigest.TooCostly() }
        nextQuestion = cost + 256
    }

    func part<Value: Encodable>(of value: Value, depth: Int, ignoresOrder: Bool = false) throws -> Part {
        try spend(1)
        if Value.self == Int.self { return part(integer: exactCast(value, as: Int.self)) }
        if Value.self == String.self { return try part(text: exactCast(value, as: String.self)) }
        if Value.self == [UInt8].self {
            let bytes = exactCast(value, as: [UInt8].self)
            return try part(bytes: ignoresOrder ? bytes.sorted() : bytes)
        }
        guard depth < Self.maximumDepth else { return Part(digest: 1, text: "…") }
        // These need no encoder, which costs more than all else.
        if Value.self == Bool.self { return part(flag: exactCast(value, as: Bool.self)) }
        if Value.self == Double.self { return part(number: exactCast(value, as: Double.self)) }
        switch TypeForm(of: Value.self).direct {
        case .date: return part(number: unsafeBitCast(value, to: Double.self))
        case .uuid:
            return try part(text: FoundationTypes.text(of: unsafeBitCast(value, to: FoundationTypes.UUIDBytes.self)))
        default: break
        }
        let shape = shape(of: Value.self is AnyClass ? type(of: value) : Value.self)
        let encoder = DigestEncoder(self, shape, depth: depth + 1, ignoresOrder: ignoresOrder)
        if shape.isUnordered, TypeField.Kind(of: Value.self) == .structure, let pairs = value as? any EncodablePairs {
            try pairs.add(to: encoder)
        } else {
            try value.encode(to: encoder)
        }
        return encoder.finish()
    }

    private func shape(of type: Any.Type) -> TypeShape {
        if let shape = shapes[ObjectIdentifier(type)] { return shape }
        let shape = TypeShape.of(type)
        shapes[ObjectIdentifier(type)] = shape
        return shape
    }

    private func leaf(_ kind: UInt64, _ bits: UInt64, _ text: @autoclosure () -> String) -> Part {
        Part(digest: StableHash.mix(kind, bits), text: keepsParts ? text() : nil)
    }

    func part(flag: Bool) -> Part { leaf(1, flag ? 1 : 0, "\(flag)") }
    func part(integer: some BinaryInteger) -> Part { leaf(2, UInt64(truncatingIfNeeded: integer), "\(integer)") }
    /// A snapshot keeps only one kind of NaN.
    func part(number: Double) -> Part { leaf(3, (number.isNaN ? .nan : number).bitPattern, "\(number)") }

    /// A number keeps its digest when a program widens its type to 128 bits.
    func part(wide value: some BinaryInteger) throws -> Part {
        let isNarrow = Int64(exactly: value) != nil || UInt64(exactly: value) != nil
        return isNarrow ? part(integer: value) : try part(text: value.description)
    }

    func part(text: String) throws -> Part {
        try spend(text.utf8.count / 256)
        return leaf(4, StableHash.of(text), "\"\(text)\"")
    }

    func part(bytes: [UInt8]) throws -> Part {
        try spend(bytes.count / 256)
        return leaf(5, bytes.withUnsafeBytes { StableHash.of($0) }, "\(bytes.count) bytes \(bytes.prefix(16))")
    }
}

/// A dictionary's own coding may list keys and values in turn, which does not say what belongs together.
private protocol EncodablePairs {
    func add(to encoder: DigestEncoder) throws
}

extension Dictionary: EncodablePairs where Key: Encodable, Value: Encodable {
    fileprivate func add(to encoder: DigestEncoder) throws {
        for (key, value) in self { try encoder.add(key: key, value: value) }
    }
}
