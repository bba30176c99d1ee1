/// Stands for the name of an idempotency key: its BLAKE2b hash of 128 bits (RFC 7693).
///
/// Clients choose their keys. With a weaker hash, one could make up a key that gets the reply of another caller.
package struct KeyHash: Hashable, Sendable {
    let low: UInt64
    let high: UInt64
}

extension KeyHash {
    /// Throws unless a caller may choose this text as a key.
    package static func check(_ text: String) throws(RaftError) {
        guard (1...255).contains(text.utf8.count) else {
            throw RaftError(.invalidConfiguration, "the key has \(text.utf8.count) bytes; it must have 1 to 255")
        }
    }

    private static let blockSize = 128
    private static let initialState = SIMD8<UInt64>(
        0x6A09_E667_F3BC_C908, 0xBB67_AE85_84CA_A73B, 0x3C6E_F372_FE94_F82B, 0xA54F_F53A_5F1D_36F1,
        0x510E_527F_ADE6_82D1, 0x9B05_688C_2B3E_6C1F, 0x1F83_D9AB_FB41_BD6B, 0x5BE0_CD19_137E_2179)
    /// No key, and a result of 16 bytes.
    private static let parameters: UInt64 = 0x0101_0010
    /// For each round, the order in which it takes the words of a block, as hexadecimal digits.
    private static let schedules: [UInt64] = [
        0x0123_4567_89AB_CDEF, 0xEA48_9FD6_1C02_B753, 0xB8C0_52FD_AE36_7194, 0x7931_DCBE_265A_40F8,
        0x9057_24AF_E1BC_683D, 0x2C6A_0B83_4D75_FE19, 0xC51F_ED4A_0763_928B, 0xDB7E_C139_50F4_862A,
        0x6FE9_B308_C2D7_14A5, 0xA284_7615_FB9E_3CD0, 0x0123_4567_89AB_CDEF, 0xEA48_9FD6_1C02_B753,
    ]

    package init(of name: [UInt8]) {
        var state = Self.initialState
        state[0] ^= Self.parameters
        var start = 0
        repeat {
            let end = min(start + Self.blockSize, name.count)
            var block = [UInt64](repeating: 0, count: Self.blockSize / 8)
            for at in start..<end { block[(at - start) / 8] |= UInt64(name[at]) << (at % 8 * 8) }
            Self.compress(block, into: &state, byteCount: end, isLast: end == name.count)
            start = end
        } while start < name.count
        self.init(low: state[0], high: state[1])
    }

    /// The function F of the RFC.
    private static func compress(_ block: [UInt64], into state: inout SIMD8<UInt64>, byteCount: Int, isLast: Bool) {
        var work = (0..<16).map { $0 < 8 ? state[$0] : initialState[$0 - 8] }
        work[12] ^= UInt64(byteCount)
        if isLast { work[14] = ~work[14] }
        for var schedule in schedules {
            func nextWord() -> UInt64 {
                defer { schedule <<= 4 }
                return block[Int(schedule >> 60)]
            }
            // First the columns of the 4 × 4 words, and then the diagonals.
            mix(&work, 0, 4, 8, 12, nextWord(), nextWord())
            mix(&work, 1, 5, 9, 13, nextWord(), nextWord())
            mix(&work, 2, 6, 10, 14, nextWord(), nextWord())
            mix(&work, 3, 7, 11, 15, nextWord(), nextWord())
            mix(&work, 0, 5, 10, 15, nextWord(), nextWord())
            mix(&work, 1, 6, 11, 12, nextWord(), nextWord())
            mix(&work, 2, 7, 8, 13, nextWord(), nextWord())
            mix(&work, 3, 4, 9, 14, nextWord(), nextWord())
        }
        for at in 0..<8 { state[at] ^= work[at] ^ work[at + 8] }
    }

    /// The function G of the RFC, with its names.
    @inline(__always)
    private static func mix(_ v: inout [UInt64], _ a: Int, _ b: Int, _ c: Int, _ d: Int, _ x: UInt64, _ y: UInt64) {
        func rotated(_ word: UInt64, by bits: UInt64) -> UInt64 { word &>> bits | word &<< (64 - bits) }
        v[a] &+= v[b] &+ x
        v[d] = rotated(v[d] ^ v[a], by: 32)
        v[c] &+= v[d]
        v[b] = rotated(v[b] ^ v[c], by: 24)
        v[a] &+= v[b] &+ y
        v[d] = rotated(v[d] ^ v[a], by: 16)
        v[c] &+= v[d]
        v[b] = rotated(v[b] ^ v[c], by: 63)
    }
}
