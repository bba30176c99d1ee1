/// A number, a Boolean or a text, which is coded without a container.
protocol CBORScalar {
    func write(into bytes: inout UniqueBuffer<UInt8>)
    /// Nil if the token is of another kind, or does not fit.
    init?(_ token: CBORIndex.Token, in index: borrowing CBORIndex)
}

extension CBORScalar where Self: FixedWidthInteger {
    func write(into bytes: inout UniqueBuffer<UInt8>) {
        let isNegative = self < 0
        bytes.appendHead(isNegative ? CBOR.Major.negative : CBOR.Major.unsigned, UInt64(isNegative ? ~self : self))
    }

    init?(_ token: CBORIndex.Token, in _: borrowing CBORIndex) {
        switch token {
        case .unsigned(let value): self.init(exactly: value)
        case .negative(let value):
            guard Self.isSigned, let complement = Self(exactly: value) else { return nil }
            self = ~complement
        default: return nil
        }
    }
}

extension Int: CBORScalar {}
extension Int8: CBORScalar {}
extension Int16: CBORScalar {}
extension Int32: CBORScalar {}
extension Int64: CBORScalar {}
extension UInt: CBORScalar {}
extension UInt8: CBORScalar {}
extension UInt16: CBORScalar {}
extension UInt32: CBORScalar {}
extension UInt64: CBORScalar {}

extension CBORScalar where Self: BinaryFloatingPoint {
    init?(_ token: CBORIndex.Token, in _: borrowing CBORIndex) {
        switch token {
        case .float(let value): self.init(value)
        case .double(let value): self.init(value)
        case .unsigned(let value): self.init(value)
        case .negative(let value): self = -1 - Self(value)
        default: return nil
        }
    }
}

extension Float: CBORScalar {
    func write(into bytes: inout UniqueBuffer<UInt8>) {
        bytes.append(CBOR.Simple.float, followedBy: UInt64((isNaN ? .nan : self).bitPattern), byteCount: 4)
    }
}

extension Double: CBORScalar {
    func write(into bytes: inout UniqueBuffer<UInt8>) {
        bytes.append(CBOR.Simple.double, followedBy: (isNaN ? .nan : self).bitPattern, byteCount: 8)
    }
}

extension Bool: CBORScalar {
    func write(into bytes: inout UniqueBuffer<UInt8>) { bytes.append(self ? CBOR.Simple.yes : CBOR.Simple.no) }

    init?(_ token: CBORIndex.Token, in _: borrowing CBORIndex) {
        guard case .bool(let value) = token else { return nil }
        self = value
    }
}

extension String: CBORScalar {
    func write(into bytes: inout UniqueBuffer<UInt8>) {
        bytes.appendHead(CBOR.Major.text, UInt64(utf8.count))
        bytes.append(utf8: self)
    }

    init?(_ token: CBORIndex.Token, in index: borrowing CBORIndex) {
        guard case .text(let range) = token else { return nil }
        self = index.text(range)
    }
}

extension UniqueBuffer<UInt8> {
    @inline(__always)
    mutating func appendHead(_ major: UInt8, _ value: UInt64) {
        switch value {
        case 0..<24: append(major | UInt8(value))
        case 0...0xFF: append(major | 24, followedBy: value, byteCount: 1)
        case 0...0xFFFF: append(major | 25, followedBy: value, byteCount: 2)
        case 0...0xFFFF_FFFF: append(major | 26, followedBy: value, byteCount: 4)
        default: append(major | 27, followedBy: value, byteCount: 8)
        }
    }

    fileprivate mutating func append(_ first: UInt8, followedBy value: UInt64, byteCount: Int) {
        append(first)
        for place in (0..<byteCount).reversed() { append(UInt8(truncatingIfNeeded: value &>> UInt64(8 * place))) }
    }
}
