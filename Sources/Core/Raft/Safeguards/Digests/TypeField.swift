internal import SwiftShims

// `Mirror` needs a value, and sees neither the other cases of an enum nor the elements of an empty array. So this file
// reads the runtime's descriptions of types (docs/ABI/TypeMetadata.rst in Swift's repository). It never reads a value.

@_silgen_name("swift_getMetadataKind")
private func metadataKind(_: Any.Type) -> UInt

@_silgen_name("swift_reflectionMirror_recursiveCount")
private func propertyCount(_: Any.Type) -> Int

@_silgen_name("swift_reflectionMirror_recursiveChildMetadata")
private func propertyType(_: Any.Type, index: Int, _: UnsafeMutablePointer<_FieldReflectionMetadata>) -> Any.Type

@_silgen_name("swift_reflectionMirror_recursiveChildOffset")
private func propertyOffset(_: Any.Type, index: Int) -> Int

/// A stored property, an element of a tuple, or a case of an enum.
package struct TypeField {
    package enum Kind: UInt {
        case object = 0
        case structure = 0x200
        case enumeration = 0x201
        case optional = 0x202
        case tuple = 0x301
        case existential = 0x303
        case constrainedExistential = 0x307

        package init?(of type: Any.Type) { self.init(rawValue: metadataKind(type)) }
    }

    package let name: String
    /// `Any` if it is not known.
    package let type: Any.Type
    /// Whether it is a stored `var`.
    package var isVariable = false
    /// False for `weak` and `unowned`.
    package var isStrong = true

    /// The position in bytes of a stored property, by its index in ``all(of:)``.
    package static func offset(ofProperty index: Int, in type: Any.Type) -> Int {
        propertyOffset(type, index: index)
    }

    package static func all(of type: Any.Type) -> [TypeField] {
        switch Kind(of: type) {
        case .object, .structure, .tuple: properties(of: type)
        case .enumeration, .optional: cases(of: type)
        default: []
        }
    }

    private static func properties(of type: Any.Type) -> [TypeField] {
        (0..<propertyCount(type)).map { index in
            var field = _FieldReflectionMetadata()
            let type = propertyType(type, index: index, &field)
            defer { field.freeFunc?(field.name) }
            return TypeField(
                name: field.name.map { String(cString: $0) } ?? "", type: type, isVariable: field.isVar,
                isStrong: field.isStrong)
        }
    }

    private static func cases(of type: Any.Type) -> [TypeField] {
        func follow(_ relative: UnsafeRawPointer) -> UnsafeRawPointer? {
            let offset = Int(relative.load(as: Int32.self))
            return offset == 0 ? nil : relative + offset
        }
        // An enum's metadata has its kind, its descriptor, and then its generic arguments.
        let (metadata, word) = (unsafeBitCast(type, to: UnsafeRawPointer.self), MemoryLayout<Int>.size)
        let descriptor = metadata.load(fromByteOffset: word, as: UnsafeRawPointer.self)
        guard let table = follow(descriptor + 16) else { return [TypeField(name: "", type: Any.self)] }
        let recordSize = Int(table.load(fromByteOffset: 10, as: UInt16.self))
        return (0..<Int(table.load(fromByteOffset: 12, as: UInt32.self))).map { index in
            let record = table + 16 + index * recordSize
            let name = follow(record + 8).map { String(cString: $0.assumingMemoryBound(to: CChar.self)) } ?? ""
            guard let mangled = follow(record + 4)?.assumingMemoryBound(to: UInt8.self) else {
                return TypeField(name: name, type: Void.self)
            }
            // A byte below 0x20 begins a reference, which may contain zeros.
            var length = 0
            while mangled[length] != 0 { length += mangled[length] < 0x18 ? 5 : mangled[length] < 0x20 ? 1 + word : 1 }
            let payload = _getTypeByMangledNameInContext(
                mangled, UInt(length), genericContext: descriptor, genericArguments: metadata + 2 * word)
            return TypeField(name: name, type: payload ?? Any.self)
        }
    }
}
