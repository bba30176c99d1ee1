extension CodedValue {
    /// Returns bytes that sort values by their fields, in the order of the fields' coded names. Replays depend on this order.
    ///
    /// A hash would not do: two values must keep their order if a release adds or changes a field that is equal in both.
    package static func sortKey(of value: some Encodable) throws -> [UInt8] {
        let bytes = try message(value)
        let key = try withEnoughStack(for: .state) { try CBORIndex(bytes[...], maximumDepth: $0).sortKey(at: 0) }
        // The bytes decide between values that differ only in the order of an array.
        return key + bytes
    }
}

extension CBORIndex {
    fileprivate func sortKey(at place: Int) -> [UInt8] {
        switch tokens[place] {
        case .null: return [1]
        case .bool(let value): return [2, value ? 1 : 0]
        case .negative(let value): return Self.sortKey(3, ~value)
        case .unsigned(let value): return Self.sortKey(4, value)
        case .float(let value): return Self.sortKey(of: Double(value))
        case .double(let value): return Self.sortKey(of: value)
        case .bytes(let range): return [6] + bytes[range] + [0]
        case .text(let range): return [7] + bytes[range] + [0]
        // A list may stand for a set with a coding of its own.
        case .list: return Self.sortKey(8, of: members(of: place) { sortKey(at: $0) })
        case .map: return Self.sortKey(9, of: members(of: place) { sortKey(at: $0) + sortKey(at: $0 + 1) })
        }
    }

    private static func sortKey(_ tag: UInt8, _ bits: UInt64) -> [UInt8] {
        [tag] + withUnsafeBytes(of: bits.bigEndian) { Array($0) }
    }

    private static func sortKey(of number: Double) -> [UInt8] {
        sortKey(5, number.sign == .minus ? ~number.bitPattern : number.bitPattern | 1 << 63)
    }

    /// The end sorts after every member, so a value that lacks an optional field comes later, whatever follows that field.
    private static func sortKey(_ tag: UInt8, of members: [[UInt8]]) -> [UInt8] {
        let sorted = members.sorted { $0.lexicographicallyPrecedes($1) }
        return [tag] + Array(sorted.joined()) + [255]
    }
}
