// `Mirror` cannot write, and a key path cannot be made from a name. So this file uses the type and the offset of each
// stored property. Memory is accessed only as that type, and only for strong variables.

/// A stored property of a struct or a class.
struct StoredProperty<Root> {
    let name: String
    let type: Any.Type
    /// False for a `let`, which must not be set.
    let isVariable: Bool
    /// False for `weak` and `unowned`. Such a property cannot be compared or set.
    let isStrong: Bool
    private let offset: Int

    static var variables: [StoredProperty] { withConstants.filter(\.isVariable) }

    static var withConstants: [StoredProperty] {
        // A state machine can be restored without a node.
        guard CompilerCheck.refusal == nil else { return [] }
        return TypeField.all(of: Root.self).enumerated().map { index, field in
            StoredProperty(
                name: field.name, type: field.type, isVariable: field.isVariable, isStrong: field.isStrong,
                offset: TypeField.offset(ofProperty: index, in: Root.self))
        }
    }

    private func withAddress<Result>(in root: inout Root, _ body: (UnsafeMutableRawPointer) -> Result) -> Result {
        precondition(isStrong, "a weak property has another layout than its type")
        return withUnsafeMutablePointer(to: &root) { pointer in
            let value = UnsafeMutableRawPointer(pointer)
            return body((Root.self is AnyClass ? value.load(as: UnsafeMutableRawPointer.self) : value) + offset)
        }
    }

    /// Whether the property is equal in both, or both have the same object, closure or bits. False if that is not known.
    func isSame(_ a: Root, _ b: Root) -> Bool {
        var (a, b) = (a, b)
        return withAddress(in: &a) { a in withAddress(in: &b) { b in Self.isSame(type, a, b) } }
    }

    private static func isSame(_ type: Any.Type, _ a: UnsafeRawPointer, _ b: UnsafeRawPointer) -> Bool {
        func areEqual<Value: Equatable>(_: Value.Type) -> Bool { a.load(as: Value.self) == b.load(as: Value.self) }
        func areIdentical<Value>(_: Value.Type) -> Bool {
            // The other bits of an empty optional may be anything.
            let areNil = [a, b].map { ($0.load(as: Value.self) as? any OptionalValue)?.isNil == true }
            if areNil.contains(true) { return !areNil.contains(false) }
            let size = MemoryLayout<Value>.size
            return UnsafeRawBufferPointer(start: a, count: size).elementsEqual(
                UnsafeRawBufferPointer(start: b, count: size))
        }
        func encodeAlike<Value: LocalMark>(_: Value.Type) -> Bool? {
            a.load(as: Value.self).encodedValue.map { $0 == b.load(as: Value.self).encodedValue }
        }
        if let type = type as? any Equatable.Type { return areEqual(type) }
        if let type = type as? any LocalMark.Type, let areAlike = encodeAlike(type) { return areAlike }
        return _openExistential(type, do: areIdentical)
    }

    /// Whether it is a ``Local`` whose value can be encoded.
    func isEncodableLocal(in root: Root) -> Bool {
        func isEncodable<Value: LocalMark>(_: Value.Type) -> Bool {
            value(as: Value.self, in: root)?.encodedValue != nil
        }
        guard let type = type as? any LocalMark.Type else { return false }
        return isEncodable(type)
    }

    /// Nil for another type.
    func value<Value>(as _: Value.Type, in root: Root) -> Value? {
        guard Value.self == type else { return nil }
        var root = root
        return withAddress(in: &root) { $0.load(as: Value.self) } as Value
    }

    var byteCount: Int {
        func size<Value>(of _: Value.Type) -> Int { MemoryLayout<Value>.size }
        return _openExistential(type, do: size)
    }

    /// The value with all its parts, as text.
    func dumped(in root: Root) -> String {
        func describe<Value>(as _: Value.Type) -> String {
            var text = ""
            dump(value(as: Value.self, in: root), to: &text)
            return text
        }
        return _openExistential(type, do: describe)
    }

    /// Does nothing for a constant, or a value of another type.
    func set<Value>(to value: Value, in root: inout Root) {
        guard isVariable, Value.self == type else { return }
        withAddress(in: &root) { $0.assumingMemoryBound(to: Value.self).pointee = value }
    }

    /// Returns a function that sets the property to the value that it has in `source` now.
    func setter(toValueIn source: Root) -> (inout Root) -> Void {
        func make<Value>(_: Value.Type) -> (inout Root) -> Void {
            var source = source
            let value = withAddress(in: &source) { $0.load(as: Value.self) }
            return { root in withAddress(in: &root) { $0.assumingMemoryBound(to: Value.self).pointee = value } }
        }
        return _openExistential(type, do: make)
    }
}

private protocol OptionalValue {
    var isNil: Bool { get }
}

extension Optional: OptionalValue {
    fileprivate var isNil: Bool { self == nil }
}
