internal import Raft

/// Finds the case of an enum in its CBOR, without running the program's code.
enum EncodedCase {
    private static let emptyMap: UInt8 = 0xA0
    private static let mapOfOne: UInt8 = 0xA1
    private static let shortText: UInt8 = 0x60
    private static let countedText: UInt8 = 0x78
    private static let typeMask: UInt8 = 0xE0

    /// For a value that is known to be an enum, which may have texts as raw values.
    static func name(in bytes: ArraySlice<UInt8>) -> String? {
        var rest = ByteReader(bytes, of: "value")
        return key(in: bytes) ?? (try? text(from: &rest))
    }

    /// Swift encodes a case as the only key of a map, with a map of its values.
    static func key(in bytes: ArraySlice<UInt8>) -> String? {
        var rest = ByteReader(bytes.dropFirst(), of: "value")
        guard bytes.first == mapOfOne, let key = try? text(from: &rest), let next = rest.rest.first else { return nil }
        return next & typeMask == emptyMap ? key : nil
    }

    private static func text(from rest: inout ByteReader) throws -> String? {
        let first = try rest.take(UInt8.self)
        guard (shortText...countedText).contains(first) else { return nil }
        let count = first == countedText ? try rest.take(UInt8.self) : first - shortText
        return String(decoding: try rest.take(count: Int(count)), as: UTF8.self)
    }
}
