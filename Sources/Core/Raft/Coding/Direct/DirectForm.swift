/// How a type is coded in a ``DirectAttempt``.
enum DirectForm {
    /// Only its own conformance can code it.
    case none
    case uuid
    case date
    case data(any RangeReplaceableCollection<UInt8>.Type)
    case standard(any StandardValue.Type)
    case generated(any GeneratedCodable.Type)

    init(of type: Any.Type) {
        if let standard = type as? any StandardValue.Type {
            self = standard.hasDirectContents ? .standard(standard) : .none
        } else if let generated = type as? any GeneratedCodable.Type {
            self = generated.hasOverloadedField ? .none : .generated(generated)
        } else {
            self = FoundationTypes.form(of: type)
        }
    }

    @inline(__always)
    var exists: Bool { if case .none = self { false } else { true } }
}

/// A type of the standard library that can be coded directly, with the bytes and the value that its conformance would give.
protocol StandardValue {
    /// False for a container of values that code themselves. They need the coder of that container.
    static var hasDirectContents: Bool { get }
    init(from reader: inout FieldReader) throws
    func write(to writer: inout FieldWriter) throws
}

extension CBORScalar {
    static var hasDirectContents: Bool { true }
    @inline(__always) init(from reader: inout FieldReader) throws { self = try reader.scalar() }
    @inline(__always) func write(to writer: inout FieldWriter) { write(into: &writer.bytes) }
}

extension CBORScalar where Self: FloatingPoint {
    @inline(__always)
    func write(to writer: inout FieldWriter) throws {
        guard !isNaN else { throw DirectAttempt.GaveUp() }
        write(into: &writer.bytes)
    }
}

extension Int: StandardValue {}
extension Int8: StandardValue {}
extension Int16: StandardValue {}
extension Int32: StandardValue {}
extension Int64: StandardValue {}
extension UInt: StandardValue {}
extension UInt8: StandardValue {}
extension UInt16: StandardValue {}
extension UInt32: StandardValue {}
extension UInt64: StandardValue {}
extension Float: StandardValue {}
extension Double: StandardValue {}
extension Bool: StandardValue {}

extension String: StandardValue {
    @inline(__always) init(from reader: inout FieldReader) throws { self = try reader.text() }
    @inline(__always) func write(to writer: inout FieldWriter) throws { try writer.write(text: self) }
}

extension Optional: StandardValue where Wrapped: Codable {
    static var hasDirectContents: Bool { TypeForm(of: Wrapped.self).direct.exists }

    init(from reader: inout FieldReader) throws { self = reader.takesNull() ? nil : .some(try reader.value()) }

    func write(to writer: inout FieldWriter) throws {
        guard let self else { return writer.bytes.append(CBOR.Simple.null) }
        try writer.write(self)
    }
}

extension Array: StandardValue where Element: Codable {
    static var hasDirectContents: Bool { TypeForm(of: Element.self).direct.exists }

    init(from reader: inout FieldReader) throws {
        if Element.self == UInt8.self {
            self = exactCast([UInt8](try reader.bytes()))
            return
        }
        let count = try reader.beginList()
        let form = TypeForm(of: Element.self).direct
        try self.init(unsafeUninitializedCapacity: count) { elements, readCount in
            while readCount < count {
                elements.initializeElement(at: readCount, to: try reader.value(in: form))
                readCount += 1
            }
        }
    }

    func write(to writer: inout FieldWriter) throws {
        if Element.self == UInt8.self { return try writer.write(bytes: exactCast(self, as: [UInt8].self)) }
        try writer.begin(CBOR.Major.list, count: count)
        let form = TypeForm(of: Element.self).direct
        try withUnsafeBufferPointer { elements in
            for position in 0..<elements.count { try writer.write(elements[position], in: form) }
        }
        writer.end()
    }
}

extension Set: StandardValue where Element: Codable {
    static var hasDirectContents: Bool { TypeForm(of: Element.self).direct.exists }

    init(from reader: inout FieldReader) throws {
        let count = try reader.beginList()
        self.init(minimumCapacity: count)
        for _ in 0..<count { insert(try reader.value()) }
    }

    func write(to writer: inout FieldWriter) throws {
        try writer.begin(CBOR.Major.list, count: count)
        var entries = UniqueBuffer<FieldWriter.Entry>()
        for element in self {
            let start = writer.bytes.count
            try writer.write(element)
            entries.append(.init(key: start..<writer.bytes.count, all: start..<writer.bytes.count))
        }
        writer.end(sorting: entries)
    }
}

extension Dictionary: StandardValue where Key: Codable, Value: Codable {
    private static var isMap: Bool { Key.self == String.self || Key.self == Int.self }

    static var hasDirectContents: Bool {
        TypeForm(of: Value.self).direct.exists && (isMap || listsPairs && TypeForm(of: Key.self).direct.exists)
    }

    init(from reader: inout FieldReader) throws {
        let count = Self.isMap ? try reader.beginMap() : try reader.beginPairs()
        self.init(minimumCapacity: count)
        for _ in 0..<count {
            let key: Key = Key.self == Int.self ? exactCast(try reader.numberAsText()) : try reader.value()
            // The conformance knows which of two equal keys counts.
            guard updateValue(try reader.value(), forKey: key) == nil else { throw DirectAttempt.GaveUp() }
        }
    }

    func write(to writer: inout FieldWriter) throws {
        let isMap = Self.isMap
        if isMap { try writer.begin(CBOR.Major.map, count: count) } else { try writer.beginPairs(count: count) }
        var entries = UniqueBuffer<FieldWriter.Entry>()
        for (key, value) in self {
            let start = writer.bytes.count
            var keyStart = start
            if isMap {
                let name = Key.self == Int.self ? String(exactCast(key, as: Int.self)) : exactCast(key, as: String.self)
                keyStart = try writer.append(text: name).lowerBound
            } else {
                try writer.write(key)
            }
            let keyEnd = writer.bytes.count
            try writer.write(value)
            entries.append(.init(key: keyStart..<keyEnd, all: start..<writer.bytes.count))
        }
        writer.end(sorting: entries)
    }
}
