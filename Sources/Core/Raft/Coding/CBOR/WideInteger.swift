/// An integer of 128 bits. It is written like any other if 64 bits and a sign suffice, and else as text with its digits.
///
/// Every container of a coder must name these types, because the standard library's defaults for them throw.
protocol WideInteger: FixedWidthInteger, CBORScalar {}

extension Int128: WideInteger {}
extension UInt128: WideInteger {}

extension WideInteger {
    /// The number in the head; nil if it does not fit there.
    private var argument: UInt64? { UInt64(exactly: self < 0 ? ~self : self) }

    func write(into bytes: inout UniqueBuffer<UInt8>) {
        guard let argument else { return description.write(into: &bytes) }
        bytes.appendHead(self < 0 ? CBOR.Major.negative : CBOR.Major.unsigned, argument)
    }

    init?(_ token: CBORIndex.Token, in index: borrowing CBORIndex) {
        switch token {
        case .unsigned(let value): self.init(exactly: value)
        case .negative(let value): self.init(exactly: ~Int128(value))
        case .text(let range):
            guard let value = Self(index.text(range), radix: 10), value.argument == nil else { return nil }
            self = value
        default: return nil
        }
    }
}
