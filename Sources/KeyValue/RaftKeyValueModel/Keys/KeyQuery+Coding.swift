package import Raft

// The encoding of a query and its result: in the log, as a part of transactions, and between client and server. Numbers
// are little-endian; bytes are preceded by their count (u32). Each query has only one encoding.
//
//   query        range · u8 flags · for each of the first flags, in this order:
//                      1 u64 revision · 2 u32 limit · 4 u8 property, u8 descending
//                      8 u64 first and u64 last revision · 16 u64 first and u64 last created revision
//                     32 without values · 64 with the count
//   result       u8 flags: 1 has more, 2 has a count · u64 revision · u64 current revision · u64 count, if it has · entries
//
// The meaning of a released flag must never change, because existing logs contain it.

extension KeyQuery {
    /// Appends the encoded query to `bytes`.
    package func encode(into bytes: inout [UInt8]) {
        range.encode(into: &bytes)
        let isOrdered = order != Order()
        bytes.append(
            (revision == nil ? 0 : 1) | (limit == nil ? 0 : 2) | (isOrdered ? 4 : 0) | (revisions == nil ? 0 : 8)
                | (created == nil ? 0 : 16) | (includesValues ? 0 : 32) | (includesCount ? 64 : 0))
        if let revision { bytes.put(revision) }
        if let limit { bytes.put(limit) }
        if isOrdered { bytes += [order.property.rawValue, order.isDescending ? 1 : 0] }
        for filter in [revisions, created] {
            guard let filter else { continue }
            bytes.put(filter.lowerBound)
            bytes.put(filter.upperBound)
        }
    }

    /// - Throws: ``RaftError/Code/corrupt`` if the bytes do not begin with a query, or it contains anything that this
    ///   version does not know.
    package init(_ rest: inout ByteReader) throws(RaftError) {
        self.init(try KeyRange(&rest))
        let flags = try rest.take(UInt8.self)
        guard flags < 128 else { throw RaftError(.corrupt, "a query has the unknown flags \(flags)") }
        if flags & 1 != 0 { revision = try rest.take(UInt64.self) }
        if flags & 2 != 0 { limit = try rest.take(UInt32.self) }
        if flags & 4 != 0 {
            let code = try rest.take(UInt8.self)
            let isDescending = try rest.takeFlag()
            guard let property = Order.Property(rawValue: code), property != .key || isDescending else {
                throw RaftError(.corrupt, "a query has the unknown order \(code)")
            }
            order = Order(by: property, isDescending: isDescending)
        }
        if flags & 8 != 0 { revisions = try rest.takeRevisions() }
        if flags & 16 != 0 { created = try rest.takeRevisions() }
        includesValues = flags & 32 == 0
        includesCount = flags & 64 != 0
    }

    /// Decodes a message that consists of one query.
    package init(decoding bytes: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(bytes, of: "query")
        try self.init(&rest)
        try rest.end()
    }
}

extension KeyQueryResult {
    /// Appends the encoded result to `bytes`.
    package func encode(into bytes: inout [UInt8]) {
        bytes.append((hasMore ? 1 : 0) | (count == nil ? 0 : 2))
        bytes.put(revision)
        bytes.put(current)
        if let count { bytes.put(count) }
        bytes.put(entries: entries)
    }

    /// - Throws: ``RaftError/Code/corrupt`` if the bytes do not begin with a result, or it contains anything that this
    ///   version does not know.
    package init(_ rest: inout ByteReader) throws(RaftError) {
        let flags = try rest.take(UInt8.self)
        guard flags < 4 else { throw RaftError(.corrupt, "the result of a query has the unknown flags \(flags)") }
        let (revision, current) = (try rest.take(UInt64.self), try rest.take(UInt64.self))
        let count = flags & 2 == 0 ? nil : try rest.take(UInt64.self)
        self.init(
            entries: try rest.takeEntries(), hasMore: flags & 1 != 0, count: count, revision: revision,
            current: current)
    }

    /// Decodes a message that consists of one result.
    package init(decoding bytes: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(bytes, of: "result of a query")
        try self.init(&rest)
        try rest.end()
    }
}

extension ByteReader {
    fileprivate mutating func takeRevisions() throws(RaftError) -> ClosedRange<UInt64> {
        let (first, last) = (try take(UInt64.self), try take(UInt64.self))
        guard first <= last else {
            throw RaftError(.corrupt, "a query has revisions from \(first) to \(last), which is a lower one")
        }
        return first...last
    }
}
