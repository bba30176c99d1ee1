internal import Raft
internal import RaftClient
internal import RaftEtcd
internal import RaftEtcdClient
internal import RaftKeyValueModel
internal import RaftTransport

extension EtcdKeys {
    /// The keys of a range, as etcd describes them.
    init(_ range: KeyRange) {
        // Etcd has no empty key, and takes an empty bound for a missing one.
        let first = range.from.isEmpty ? [0] : range.from
        self = range.upTo.map { .range(first, upTo: $0) } ?? .from(first)
    }
}

/// The keys of etcd at one revision, page by page.
struct SourcePages {
    let range: KeyRange
    /// Zero until the first page is read.
    private(set) var revision: Int64 = 0
    /// How many keys etcd had when the first page was read.
    private(set) var totalCount: Int64 = 0
    private var size = PageSize()

    init(_ range: KeyRange) { self.range = range }

    /// - Returns: the keys from `start` on, and the first key after them; nil after the last page.
    mutating func read(
        from start: [UInt8], _ connection: EtcdConnection, timeout: Duration
    ) async throws -> (entries: [EtcdKeyValue], next: [UInt8]?) {
        while true {
            do throws(RPCStatus) {
                let page = try await connection.range(
                    EtcdKeys(KeyRange(from: start, upTo: range.upTo)), revision: revision, limit: Int64(size.count),
                    timeout: timeout)
                if revision == 0 { (revision, totalCount) = (page.revision, page.count) }
                size.note(
                    count: page.entries.count, bytes: page.entries.reduce(0) { $0 + $1.key.count + $1.value.count })
                return (page.entries, page.hasMore ? page.entries.last.map { $0.key + [0] } : nil)
            } catch {
                if error == EtcdError.compacted || error.message == EtcdError.compacted.message {
                    throw EtcdImport.Restart(reason: "etcd has compacted revision \(revision) while it was read")
                }
                guard error.code == .resourceExhausted, size.shrink() else { throw error }
            }
        }
    }
}

extension EtcdImport {
    /// Makes the cluster equal to one revision of etcd.
    func copy(_ connection: EtcdConnection) async throws -> Summary {
        let known = try await target.leases()
        state.withLock { state in
            state.grantedLeases = Dictionary(known.map { ($0.id, .milliseconds(Int64(clamping: $0.milliseconds))) }) {
                $1
            }
            state.leases.keep(Set(known.map(\.id)))
        }
        var pages = SourcePages(settings.range)
        var comparison = KeyComparison(settings.range)
        var batches = ChangeBatches()
        var summary = Summary(revision: 0, keyCount: 0, skippedCount: 0, dividedCount: 0)
        var removedCount = 0
        var nextReport = clock.now + .seconds(1)
        while !comparison.isComplete {
            if let start = comparison.sourceStart {
                let page = try await pages.read(from: start, connection, timeout: settings.pageTimeout)
                // A proxy may keep the connection while etcd behind it changes.
                if start == settings.range.from {
                    try await checkGeneration(connection)
                    try await raiseRevision(above: pages.revision)
                }
                state.withLock { $0.history.note(page.entries, at: pages.revision) }
                let entries = try page.entries.filter(accepts)
                summary.keyCount += entries.count
                summary.skippedCount += page.entries.count - entries.count
                adoptLeases(of: entries)
                comparison.add(source: entries, next: page.next)
            }
            if let start = comparison.targetStart {
                let page = try await target.read(KeyQuery(KeyRange(from: start, upTo: settings.range.upTo)))
                comparison.add(target: page.entries, next: page.hasMore ? page.entries.last.map { $0.key + [0] } : nil)
            }
            var full: [[ImportChange]] = []
            for change in comparison.changes() {
                if case .delete = change { removedCount += 1 }
                full += batches.add([change])
            }
            try await write(full, connection)
            if clock.now >= nextReport {
                report("compared \(summary.keyCount) of \(pages.totalCount) keys")
                nextReport = clock.now + .seconds(1)
            }
        }
        try await write([batches.take()], connection)
        if removedCount > 0 { report("keys that were removed because etcd does not have them: \(removedCount)") }
        summary.revision = pages.revision
        return summary
    }

    /// Whether a key is copied.
    func accepts(_ entry: EtcdKeyValue) throws -> Bool {
        guard let problem = settings.limits.problem(entry) else { return true }
        guard settings.skipsOversized else {
            throw Failure(
                .refused,
                "\"\(ImportLimits.shown(entry.key))\": \(problem); delete it from etcd, or leave out such keys with --skip-oversized"
            )
        }
        return false
    }

    // MARK: Writing

    /// Writes batches whose keys differ, all at the same time.
    private func write(_ batches: [[ImportChange]], _ connection: EtcdConnection) async throws {
        try await grantLeases(of: batches.joined(), connection)
        try await withThrowingTaskGroup(of: Void.self) { group in
            for batch in batches { group.addTask { try await self.write(batch, connection) } }
            try await group.waitForAll()
        }
    }

    /// Writes one batch, whose leases exist.
    func write(_ batch: [ImportChange], _ connection: EtcdConnection) async throws {
        guard !batch.isEmpty else { return }
        while true {
            do throws(RaftClientError) {
                return try await target.write(ChangeBatches.transaction(batch))
            } catch {
                switch error.code {
                // Nothing was written, so the same batch can follow.
                case .unavailable:
                    report("\(error.message); trying again")
                    try await clock.pause(.seconds(1))
                case .refused:
                    let wanted = Set(batch.compactMap(\.lease))
                    let missing = wanted.isEmpty ? [] : wanted.subtracting(try await target.leases().map(\.id))
                    guard !missing.isEmpty else { throw error }
                    try await restoreLeases(missing, of: batch, connection)
                default: throw error
                }
            }
        }
    }
}
