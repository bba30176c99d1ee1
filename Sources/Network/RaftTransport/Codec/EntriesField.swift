internal import Raft

/// The last field of a `PeerRequest`. Its bytes are spliced in behind what protobuf-c has packed, and split off before it
/// unpacks, because it would copy them once more in each direction.
enum EntriesField {
    /// Field 15, length-delimited.
    private static let tag: UInt8 = 15 << 3 | 2
    /// The tag and the length.
    static let maximumHeadBytes = 6

    /// Appends the tag and the length. The caller appends the bytes.
    static func begin(byteCount: Int, in bytes: inout [UInt8]) {
        guard byteCount > 0 else { return }
        bytes.append(tag)
        Varint.write(UInt64(byteCount), to: &bytes)
    }

    /// Finds the field by skipping all others.
    static func split(
        _ bytes: UnsafeBufferPointer<UInt8>
    ) throws(RPCStatus) -> (body: UnsafeBufferPointer<UInt8>, entries: UnsafeBufferPointer<UInt8>) {
        var position = 0
        while position < bytes.count {
            let start = position
            let found = try varint(bytes, &position)
            switch found & 7 {
            case 0: _ = try varint(bytes, &position)
            case 1: position += 8
            case 5: position += 4
            case 2:
                let count = try varint(bytes, &position)
                guard count <= UInt64(bytes.count - position) else {
                    throw PeerCodec.refuse("a field reaches past the end")
                }
                if found == UInt64(tag) {
                    guard position + Int(count) == bytes.count else {
                        throw PeerCodec.refuse("entries are not the last field")
                    }
                    return (.init(rebasing: bytes[..<start]), .init(rebasing: bytes[position...]))
                }
                position += Int(count)
            default: throw PeerCodec.refuse("wire type \(found & 7)")
            }
            guard position <= bytes.count else { throw PeerCodec.refuse("a field reaches past the end") }
        }
        return (bytes, .init(start: nil, count: 0))
    }

    private static func varint(_ bytes: UnsafeBufferPointer<UInt8>, _ position: inout Int) throws(RPCStatus) -> UInt64 {
        guard let value = Varint.read(bytes, at: &position) else {
            throw PeerCodec.refuse("an incomplete or overlong number")
        }
        return value
    }
}
