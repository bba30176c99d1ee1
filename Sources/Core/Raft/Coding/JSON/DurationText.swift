/// A `Duration` as numbers with units, such as `1h30m`, `0.25s` or `250ms`. Nothing is rounded.
enum DurationText {
    private static let second: UInt128 = 1_000_000_000_000_000_000
    /// In attoseconds.
    private static let units: KeyValuePairs<Substring, UInt128> = [
        "d": 86_400 * second, "h": 3600 * second, "m": 60 * second, "s": second, "ms": second / 1000,
        "us": second / 1_000_000, "ns": second / 1_000_000_000,
    ]

    static func text(of duration: Duration) -> String {
        if duration == .zero { return "0s" }
        var text = duration < .zero ? "-" : ""
        var rest = duration.attoseconds.magnitude
        for (name, size) in units where size > second && rest >= size {
            text += "\(rest / size)\(name)"
            rest %= size
        }
        if rest == 0 { return text }
        var fraction = (rest % second).padded(toDigits: 18)
        while fraction.last == "0" { fraction.removeLast() }
        return "\(text)\(rest / second)\(fraction.isEmpty ? "" : ".")\(fraction)s"
    }

    /// Nil if the text is no duration, or `Duration` cannot hold it.
    static func attoseconds(in text: String) -> Int128? {
        let isNegative = text.first == "-"
        var rest = text.dropFirst(isNegative ? 1 : 0)
        var total: Int128 = 0
        repeat {
            let digits = rest.prefix { $0.isNumber || $0 == "." }
            let name = rest[digits.endIndex...].prefix(while: \.isLetter)
            rest = rest[name.endIndex...]
            guard let number = DecimalNumber(digits), let unit = units.first(where: { $0.key == name }),
                let part = product(number, unit.value)
            else { return nil }
            let sum = total.addingReportingOverflow(isNegative ? -part : part)
            if sum.overflow { return nil }
            total = sum.partialValue
        } while !rest.isEmpty
        return total
    }

    private static func product(_ number: DecimalNumber, _ unit: UInt128) -> Int128? {
        var factor = unit
        for _ in 0..<number.exponent.magnitude {
            guard number.exponent < 0 ? factor.isMultiple(of: 10) : factor <= UInt128.max / 10 else { return nil }
            factor = number.exponent < 0 ? factor / 10 : factor * 10
        }
        let product = number.mantissa.multipliedReportingOverflow(by: factor)
        return product.overflow ? nil : Int128(exactly: product.partialValue)
    }
}
