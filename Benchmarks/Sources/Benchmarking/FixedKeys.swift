/// 16-byte keys, one for each number.
///
/// The keys are not in the order of their numbers, because clients rarely write keys in order.
package enum FixedKeys {
    package static let keyBytes = 16

    /// Returns the key of a number, as hexadecimal digits.
    package static func key(_ number: Int) -> [UInt8] {
        let mixed = mix(UInt64(number))
        return (0..<keyBytes).map { place in
            let digit = UInt8(truncatingIfNeeded: mixed >> UInt64(60 - 4 * place)) & 15
            return digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
        }
    }

    /// The mixing step of SplitMix64. Different numbers give different results.
    private static func mix(_ number: UInt64) -> UInt64 {
        var mixed = number
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        return mixed ^ (mixed >> 31)
    }
}
