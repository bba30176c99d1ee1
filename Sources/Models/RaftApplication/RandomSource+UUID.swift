public import Raft

extension RandomSource {
    /// Returns the bytes of a random UUID (RFC 9562, version 4): `UUID(uuid: context.random.uuid())`.
    public mutating func uuid() -> (
        UInt8, UInt8, UInt8, UInt8, UInt8, UInt8, UInt8, UInt8, UInt8, UInt8, UInt8, UInt8, UInt8, UInt8, UInt8, UInt8
    ) {
        var b = [next().littleEndian, next().littleEndian].withUnsafeBytes { Array($0) }
        b[6] = b[6] & 0x0F | 0x40
        b[8] = b[8] & 0x3F | 0x80
        return (b[0], b[1], b[2], b[3], b[4], b[5], b[6], b[7], b[8], b[9], b[10], b[11], b[12], b[13], b[14], b[15])
    }
}
