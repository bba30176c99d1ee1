/// Makes the ``StateFingerprint`` of `Encodable` values. The hashes are stored, so they must not change between releases.
///
/// Each field has the sum of the hashes of its values, each mixed with its place in the collections around it. So the sum
/// depends neither on the order of a dictionary, nor on the other fields.
///
/// Fields deeper than 16 levels are left out. A value has no fingerprint if its samples have more than a million values
/// or 4,096 paths of fields.
package final class Fingerprinter {
    /// About how many elements of a collection are looked at, including those of the collections in it.
    static let sampleCount = 8192
    /// Of a larger dictionary or set only the size counts, because sampling looks at every key.
    package static let maximumKeyCount = 100_000

    /// The field in which keys are hashed.
    static let scratch = "(scratch)"

    /// Thrown for values that cannot be sampled, such as trees and collections with their own coding.
    struct TooLarge: Error {}

    final class Field {
        var sum: UInt64 = 0
        var children: [String: Field] = [:]
        /// Whether the order of the elements counts; nil unless it is an array.
        var isOrdered: Bool?
        let depth: Int
        init(depth: Int) { self.depth = depth }
    }

    struct Shape {
        var style: Mirror.DisplayStyle?
        /// The types of the stored properties.
        var properties: [String: Any.Type] = [:]
    }

    private var fields: [String: UInt64] = [:]
    private var shapes: [ObjectIdentifier: Shape] = [:]
    private var stepCount = 0
    private var fieldCount = 0
    private var valueCount = 0

    package init() {}

    package var fingerprint: StateFingerprint { StateFingerprint(fields: fields, valueCount: valueCount) }

    /// Adds the fields of a value under a name. One that is too large or cannot be encoded adds none.
    package func add(_ value: some Encodable, as name: String) {
        let root = Field(depth: 0)
        (stepCount, fieldCount) = (0, 0)
        do { try FingerprintEncoder(self, root).encode(value) } catch {
            valueCount += 1 << 40
            return
        }
        collect(root, name)
    }

    private func collect(_ field: Field, _ path: String) {
        fields[path, default: 0] &+= field.sum
        if let isOrdered = field.isOrdered {
            fields[path + (isOrdered ? StateFingerprint.orderedSuffix : StateFingerprint.unorderedSuffix)] = 0
        }
        for (key, child) in field.children where key != Self.scratch {
            collect(child, path.isEmpty || key == "[]" ? path + key : "\(path).\(key)")
        }
    }

    /// Counts a value that stands for `weight` values.
    func step(weight: Int) throws {
        stepCount += 1
        valueCount += min(weight, 1 << 30)
        if stepCount > 1_000_000 || fieldCount > 4096 { throw TooLarge() }
    }

    func child(_ key: String, of field: Field) -> Field {
        if let child = field.children[key] { return child }
        let child = Field(depth: field.depth + 1)
        field.children[key] = child
        fieldCount += 1
        return child
    }

    func knownShape(of type: Any.Type) -> Shape? { shapes[ObjectIdentifier(type)] }

    func shape<Value>(of value: Value) -> Shape {
        if let known = knownShape(of: Value.self) { return known }
        let mirror = Mirror(reflecting: value)
        var shape = Shape(style: mirror.displayStyle)
        // The properties of an object depend on its subclass.
        if shape.style == .struct {
            for case (let name?, let child) in mirror.children { shape.properties[name] = type(of: child) }
        }
        shapes[ObjectIdentifier(Value.self)] = shape
        return shape
    }

    /// The finalizer of SplitMix64, over two numbers.
    static func mix(_ a: UInt64, _ b: UInt64) -> UInt64 {
        var value = (a &+ 1) &* 0x9E37_79B9_7F4A_7C15 &+ b
        value = (value ^ (value >> 30)) &* 0xBF58_476D_1CE4_E5B9
        value = (value ^ (value >> 27)) &* 0x94D0_49BB_1331_11EB
        return value ^ (value >> 31)
    }

    /// Hashes of a value and of the name of its case, which is 0 unless it is an enum. Nil if it cannot be encoded.
    package static func hashes(of value: some Encodable) -> (content: UInt64, kind: UInt64)? {
        guard let bytes = try? CodedValue.message(value) else { return nil }
        // As the compiler codes a case.
        func caseName(maximumDepth: Int) throws -> String? {
            let index = try CBORIndex(bytes[...], maximumDepth: maximumDepth)
            guard case .map(count: 1, _, _) = index.tokens[0], case .map = index.tokens[2] else { return nil }
            return index.key(at: 1)
        }
        guard Mirror(reflecting: value).displayStyle == .enum, let name = try? withEnoughStack(for: .command, caseName)
        else { return (StableHash.fnv(bytes), 0) }
        return (StableHash.fnv(bytes), StableHash.fnv(name.utf8))
    }
}
