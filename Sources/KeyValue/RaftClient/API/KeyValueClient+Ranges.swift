public import RaftKeyValueModel

extension KeyValueClient {
    /// Reads the entries of a range: all of them, or the first `limit`.
    ///
    /// The range includes `from` and excludes `upTo`; by default it has no bounds. A large range is read in pages, which
    /// all show one revision. `timeout` is that of each page.
    ///
    /// - Throws: `RaftClientError.Code.compacted` if the cluster compacts its history faster than the range can be read.
    public func range(
        from: [UInt8] = [], upTo: [UInt8]? = nil, limit: Int? = nil, _ consistency: Consistency = .linearizable,
        timeout: Duration? = nil
    ) async throws(RaftClientError) -> KeyValuePage {
        let query = KeyQuery(KeyRange(from: from, upTo: upTo), limit: limit.map { UInt32(clamping: max($0, 1)) })
        return try await allPages(of: query, consistency, timeout: timeout)
    }

    /// How often a read begins at a new revision because the earlier one was compacted.
    private static let maximumRestartCount = 4

    /// Collects the ``KeyPages`` of a query.
    package func allPages(
        of query: KeyQuery, _ consistency: Consistency, timeout: Duration? = nil
    ) async throws(RaftClientError) -> KeyValuePage {
        var restartCount = 0
        while true {
            var pages = KeyPages(query, consistency, from: self, timeout: timeout)
            var entries: [KeyValue] = []
            do throws(RaftClientError) {
                while let page = try await pages.next() { entries += page }
                return KeyValuePage(entries: entries, hasMore: pages.hasMore)
            } catch {
                guard error.code == .compacted, query.revision == nil else { throw error }
                guard restartCount < Self.maximumRestartCount else {
                    throw RaftClientError(
                        .compacted,
                        "the history is compacted faster than this range can be read at one revision; read a smaller range, or keep more history (--history-revisions, --history-bytes)"
                    )
                }
                restartCount += 1
            }
        }
    }
}
