package import RaftKeyValueModel

/// The pages of a query in the order of the keys. All are read at the revision of the first, whichever nodes answer.
package struct KeyPages {
    /// The revision of all pages; nil until one has been read.
    package private(set) var revision: UInt64?
    /// Whether the range has keys after the last page. At the end, only the query's limit causes that.
    package private(set) var hasMore = false

    private let client: KeyValueClient
    private let timeout: Duration?
    private var consistency: Consistency
    /// The query for the next page; nil after the last one.
    private var rest: KeyQuery?

    /// - Parameters:
    ///   - query: it must have the default order, and no filters. Its limit is that of all pages together.
    ///   - timeout: that of each page.
    package init(_ query: KeyQuery, _ consistency: Consistency, from client: KeyValueClient, timeout: Duration? = nil) {
        rest = query
        self.consistency = consistency
        self.client = client
        self.timeout = timeout
    }

    /// Returns nil after the last page.
    ///
    /// - Throws: `RaftClientError.Code.compacted` if the revision has left the history meanwhile.
    package mutating func next() async throws(RaftClientError) -> [KeyValue]? {
        guard var query = rest else { return nil }
        let page = try await client.query(query, consistency, timeout: timeout)
        revision = page.revision
        hasMore = page.hasMore
        rest = nil
        query.limit = query.limit.map { $0 - min($0, UInt32(clamping: page.entries.count)) }
        guard page.hasMore, let last = page.entries.last, query.limit != 0 else { return page.entries }
        query.range.from = last.key + [0]
        query.revision = page.revision
        rest = query
        // The next node may lag behind this one.
        if !consistency.needsLeader { consistency = .atLeast(revision: page.revision) }
        return page.entries
    }
}
