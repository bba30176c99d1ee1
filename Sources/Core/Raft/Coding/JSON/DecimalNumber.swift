/// A number as Foundation's `Decimal` holds it: a mantissa times a power of ten.
struct DecimalNumber {
    private(set) var mantissa: UInt128 = 0
    private(set) var exponent: Int8 = 0
    /// False for zero, because `Decimal` takes a negative zero for NaN.
    private(set) var isNegative = false

    /// Reads a number such as `-12.5` or `1e-3`. Nil if it is none, or would have to be rounded.
    init?(_ text: some StringProtocol) {
        let unsigned = String(text).dropFirst(text.first == "-" ? 1 : 0)
        let halves = unsigned.split(maxSplits: 1, omittingEmptySubsequences: false) { $0 == "e" || $0 == "E" }
        let parts = halves[0].split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.allSatisfy(\.isDigits), let power = halves.count == 2 ? Int32(halves[1]) : 0 else { return nil }
        let digits = String(parts.joined())
        guard let last = digits.lastIndex(where: { $0 != "0" }) else { return }
        let significant = digits[...last]
        let scale = Int(power) + parts[0].count - significant.count
        // Zeros for which the exponent has no room stay in the mantissa, which has at most 39 digits.
        let zeroCount = min(max(scale - Int(Int8.max), 0), 39)
        guard let mantissa = UInt128(significant + String(repeating: "0", count: zeroCount)),
            let exponent = Int8(exactly: scale - zeroCount)
        else { return nil }
        self.mantissa = mantissa
        self.exponent = exponent
        isNegative = text.first == "-"
    }

    /// The number without a point or an exponent; nil if it has a fraction.
    var integerText: String? {
        guard exponent >= 0 else { return nil }
        let sign = isNegative ? "-" : ""
        return "\(sign)\(mantissa)\(String(repeating: "0", count: Int(exponent)))"
    }
}

extension StringProtocol {
    /// Whether it is one or more of the digits 0 to 9.
    var isDigits: Bool { !isEmpty && allSatisfy { $0.isASCII && $0.isNumber } }
}

extension BinaryInteger {
    /// The digits of a number that is not negative, with zeros in front.
    func padded(toDigits count: Int) -> String {
        String(repeating: "0", count: Swift.max(count - description.count, 0)) + description
    }
}
