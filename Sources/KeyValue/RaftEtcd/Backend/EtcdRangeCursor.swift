/// How far a read in parts has come.
package struct EtcdRangeCursor: Sendable {
    /// Reads the keys that are not sent yet.
    package var request: EtcdRangeRequest
    /// The newest revision when the first part was read; nil before that. Clients watch from it, so it must not advance.
    package var firstRevision: Int64?
    package var sentCount: Int64 = 0

    package init(_ request: EtcdRangeRequest) { self.request = request }

    /// Moves past the keys of one part.
    ///
    /// - Parameters:
    ///   - key: the first one that the part lacks.
    ///   - revision: the one at which the part was read.
    package mutating func advance(to key: [UInt8], by count: Int64, at revision: Int64) {
        switch request.keys {
        case .single: break
        case .range(_, let end): request.keys = .range(key, upTo: end)
        case .from: request.keys = .from(key)
        }
        if request.limit > 0 { request.limit -= count }
        request.revision = revision
        // The keys of a revision never change, so the leader need not be asked again.
        request.isSerializable = true
        sentCount += count
    }
}

/// Some keys of a range.
package struct EtcdRangePart: Sendable {
    /// An encoded response to a read. Only the last one has a header, `more` and `count`.
    package var response: [UInt8]
    /// Nil in the last part.
    package var rest: EtcdRangeCursor?

    package init(_ response: [UInt8], rest: EtcdRangeCursor? = nil) {
        self.response = response
        self.rest = rest
    }
}
