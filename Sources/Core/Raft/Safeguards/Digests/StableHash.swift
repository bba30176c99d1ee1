/// Hashes that are the same in every process. They find accidents, not attacks.
@usableFromInline
package enum StableHash {
    /// Combines two numbers, in this order, with the finalizer of SplitMix64.
    package static func mix(_ a: UInt64, _ b: UInt64) -> UInt64 {
        var z = (a &+ 1) &* 0x9E37_79B9_7F4A_7C15 ^ b
        z = (z ^ (z >> 30)) &* 0xBF58_476D_1CE4_E5B9
        z = (z ^ (z >> 27)) &* 0x94D0_49BB_1331_11EB
        return z ^ (z >> 31)
    }

    /// The 64-bit FNV-1a hash.
    @inlinable package static func fnv(_ bytes: some Sequence<UInt8>) -> UInt64 {
        bytes.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
    }

    static func of(_ text: String) -> UInt64 {
        var text = text
        return text.withUTF8 { of(UnsafeRawBufferPointer($0)) }
    }

    static func of(_ bytes: UnsafeRawBufferPointer) -> UInt64 {
        let count = bytes.count
        var (hash, place, rest) = (UInt64(count), 0, UInt64(0))
        while place + 8 <= count {
            hash = mix(hash, bytes.loadUnaligned(fromByteOffset: place, as: UInt64.self).littleEndian)
            place += 8
        }
        while place < count {
            rest = rest << 8 | UInt64(bytes[place])
            place += 1
        }
        return mix(hash, rest)
    }
}
