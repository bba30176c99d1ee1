internal import Raft
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

extension KeyValueMachine {
    /// The newest revision that the state includes.
    var revision: Int64 { Int64(clamping: lastApplied?.index.rawValue ?? 0) }
}

/// Clients of etcd expect whole ranges, and not pages.
extension StateReader {
    /// The maximum number of keys in one range, and the maximum size of the keys and values in one answer.
    private static let maximumEtcdCount = 1 << 19
    static let maximumEtcdBytes = 32 << 20

    /// Returns the encoded response to a read. Keys in their own order go straight from the state into it.
    func encodedRange(_ request: EtcdRangeRequest, _ header: EtcdHeader, within room: AnswerRoom) throws -> [UInt8] {
        let revision = Int64(clamping: current)
        if let key = request.simpleKey {
            let entries = try get(key).map { [EtcdKeyValue($0)] } ?? []
            try room.check(entries.first?.value.count ?? 0)
            return header.response(EtcdRangeResponse(revision: revision, entries: entries, count: Int64(entries.count)))
        }
        let query = KeyQuery(request)
        guard query.isInKeyOrder else {
            return header.response(EtcdRangeResponse(try readWhole(query, within: room), of: request))
        }
        var writer = RangeWriter(header, at: revision)
        let limit = query.limit.map { Int($0) } ?? .max
        var (count, byteCount) = (0, 0)
        let restCount = try forEach(in: query.range, at: query.revision, countsRest: true) { key, stored in
            guard count < limit else { return false }
            count += 1
            let value = query.includesValues ? stored.value : UnsafeRawBufferPointer(start: nil, count: 0)
            byteCount += key.count + value.count
            try room.check(byteCount + 16 * count)
            guard byteCount <= Self.maximumEtcdBytes, count <= Self.maximumEtcdCount else { throw Self.tooLarge }
            writer.append(
                key: key, value: value, createRevision: Int64(clamping: stored.created),
                modRevision: Int64(clamping: stored.revision), version: Int64(clamping: stored.version),
                lease: Int64(bitPattern: stored.lease))
            return true
        }
        return writer.finish(hasMore: restCount > 0 && !request.wantsCountOnly, count: Int64(count + restCount))
    }

    /// - Parameter usedBytes: the size of the earlier results in the same answer.
    /// - Throws: `resourceExhausted` if the result lacks keys for another reason than the limit of the query, and
    ///   ``AnswerRoom/Exceeded``.
    func readWhole(_ query: KeyQuery, within room: AnswerRoom = .any, usedBytes: Int = 0) throws -> KeyQueryResult {
        let maximumBytes = (room == .any ? Self.maximumEtcdBytes : MemoryShare.smallBytes) - usedBytes
        let result = try read(query, maximumCount: Self.maximumEtcdCount, maximumBytes: maximumBytes)
        let isWhole = !result.hasMore || result.entries.count == query.limit.map({ Int($0) })
        try room.check(isWhole ? usedBytes + Self.size(of: result) : .max)
        guard isWhole else { throw Self.tooLarge }
        return result
    }

    private static func size(of result: KeyQueryResult) -> Int {
        result.entries.reduce(0) { $0 + $1.key.count + $1.value.count }
    }

    /// - Parameter transaction: one that only reads.
    func readWhole(_ transaction: NestedTransaction, within room: AnswerRoom = .any) throws -> NestedTransactionResult {
        var usedBytes = 0
        let output = try read(transaction) { query in
            let result = try readWhole(query, within: room, usedBytes: usedBytes)
            usedBytes += Self.size(of: result)
            guard usedBytes <= Self.maximumEtcdBytes else { throw Self.tooLarge }
            return result
        }
        switch output {
        case .transaction(let result):
            guard let nested = result.nested else { throw RPCStatus.unexpected }
            return nested
        case .refused(let reason): throw RPCStatus(etcdRefusal: reason)
        default: throw RPCStatus.unexpected
        }
    }

    private static var tooLarge: RPCStatus {
        RPCStatus(
            .resourceExhausted,
            "the answer has more than \(maximumEtcdBytes) bytes or \(maximumEtcdCount) keys; read the range in parts, with a limit"
        )
    }
}
