/// Writes a number in lowercase hexadecimal, with leading zeros up to this many digits.
package func hexadecimal(_ value: some UnsignedInteger, digits: Int) -> String {
    let text = String(value, radix: 16)
    return String(repeating: "0", count: max(0, digits - text.count)) + text
}
