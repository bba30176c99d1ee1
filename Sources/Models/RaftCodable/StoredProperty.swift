internal import SwiftShims

// `Mirror` cannot write, and a key path cannot be made from a name. So this file uses the runtime's functions behind
// `Mirror`, which give the type and the offset of each stored property. Memory is accessed only as that type, and only for
// strong variables.

@_silgen_name("swift_reflectionMirror_recursiveCount")
private func propertyCount(_: Any.Type) -> Int

@_silgen_name("swift_reflectionMirror_recursiveChildMetadata")
private func propertyType(_: Any.Type, index: Int, _: UnsafeMutablePointer<_FieldReflectionMetadata>) -> Any.Type

@_silgen_name("swift_reflectionMirror_recursiveChildOffset")
private func propertyOffset(_: Any.Type, index: Int) -> Int

/// A stored `var` of a struct or a class.
struct StoredProperty<Root> {
    let name: String
    let type: Any.Type
    /// False for `weak` and `unowned`. Such a property cannot be compared or set.
    let isStrong: Bool
    private let offset: Int

    static var all: [StoredProperty] {
        (0..<propertyCount(Root.self)).compactMap { index in
            var field = _FieldReflectionMetadata()
            let type = propertyType(Root.self, index: index, &field)
            defer { field.freeFunc?(field.name) }
            guard field.isVar, let name = field.name else { return nil }
            return StoredProperty(
                name: String(cString: name), type: type, isStrong: field.isStrong,
                offset: propertyOffset(Root.self, index: index))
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
        if let type = type as? any Equatable.Type { return areEqual(type) }
        return _openExistential(type, do: areIdentical)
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
