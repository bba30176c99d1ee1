/// Recognizes Foundation's `Data`, `Date` and `UUID` by their names, because this module does not import Foundation.
///
/// Their own coding is slow: `Data` takes a container for each byte, and `UUID` is read with `sscanf`.
enum FoundationTypes {
    /// The memory of a `UUID`: its 16 bytes in their order. A `Date` has the `Double` as which it is coded.
    typealias UUIDBytes = (UInt64, UInt64)

    private static var uuidLength: Int { 36 }

    static func form(of type: Any.Type) -> DirectForm {
        func size<Value>(of _: Value.Type) -> Int { MemoryLayout<Value>.size }
        switch _typeName(type) {
        case "Foundation.Data", "FoundationEssentials.Data":
            guard let collection = type as? any RangeReplaceableCollection<UInt8>.Type else { return .none }
            return .data(collection)
        case "Foundation.Date", "FoundationEssentials.Date":
            return size(of: type) == MemoryLayout<Double>.size ? .date : .none
        case "Foundation.UUID", "FoundationEssentials.UUID":
            return size(of: type) == MemoryLayout<UUIDBytes>.size ? .uuid : .none
        default: return .none
        }
    }

    /// - Parameter type: the same as `Value`.
    @inline(never)
    static func data<Value, Bytes: RangeReplaceableCollection<UInt8>>(
        _ type: Bytes.Type, from bytes: UnsafeBufferPointer<UInt8>
    ) -> Value { exactCast(Bytes(bytes)) }

    /// Returns the bytes of a value that is `Data`; nil for any other, or if they are too many.
    @inline(never)
    static func bytes<Value>(of value: Value, maximumCount: Int = .max) -> [UInt8]? {
        func copy<Bytes: RangeReplaceableCollection<UInt8>>(_ type: Bytes.Type) -> [UInt8]? {
            let data = exactCast(value, as: type)
            return data.count <= maximumCount ? Array(data) : nil
        }
        guard case .data(let type) = TypeForm(of: Value.self).direct else { return nil }
        return copy(type)
    }

    @inline(__always)
    private static func isHyphen(at place: Int) -> Bool { place == 8 || place == 13 || place == 18 || place == 23 }

    /// Nil unless the text has the form of RFC 9562, in either case.
    static func uuid(from text: UnsafeBufferPointer<UInt8>) -> UUIDBytes? {
        guard text.count == uuidLength else { return nil }
        var high: UInt64 = 0
        var low: UInt64 = 0
        for place in 0..<uuidLength {
            let character = text[place]
            if isHyphen(at: place) {
                guard character == UInt8(ascii: "-") else { return nil }
                continue
            }
            guard character &- UInt8(ascii: "0") < 10 || (character | 0x20) &- UInt8(ascii: "a") < 6 else { return nil }
            let digit = UInt64((character & 0xF) &+ (character >> 6) &* 9)
            if place < 18 { high = high << 4 | digit } else { low = low << 4 | digit }
        }
        return (high.bigEndian, low.bigEndian)
    }

    /// Appends the text of `uuidString`, with its head.
    static func write(_ uuid: UUIDBytes, into bytes: inout UniqueBuffer<UInt8>) {
        bytes.appendHead(CBOR.Major.text, UInt64(uuidLength))
        withText(of: uuid) { bytes.append(copying: $0) }
    }

    static func text(of uuid: UUIDBytes) -> String { withText(of: uuid) { String(decoding: $0, as: UTF8.self) } }

    @inline(__always)
    private static func withText<Result>(of uuid: UUIDBytes, _ body: (UnsafeBufferPointer<UInt8>) -> Result) -> Result {
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: uuidLength) { text in
            text.initialize(repeating: UInt8(ascii: "-"))
            var rest = UInt64(bigEndian: uuid.0)
            for place in 0..<uuidLength where !isHyphen(at: place) {
                if place == 19 { rest = UInt64(bigEndian: uuid.1) }
                let digit = UInt8(truncatingIfNeeded: rest >> 60)
                text[place] = digit &+ (digit < 10 ? UInt8(ascii: "0") : UInt8(ascii: "A") - 10)
                rest <<= 4
            }
            return body(UnsafeBufferPointer(text))
        }
    }
}
