internal import Raft
internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

/// How large the answer to a read of an etcd client may be: now, and after a wait for more memory.
struct AnswerSize {
    /// Answers up to this size need no memory of their own to be reserved.
    static let usualBytes = 32 << 20
    /// What a key counts besides its bytes and those of its value.
    static let entryBytes = 48

    let room: AnswerRoom
    let limit: Int

    var maximumBytes: Int { if case .reserved(let count) = room { count } else { Self.usualBytes } }

    /// The error for an answer that needs more than ``maximumBytes``.
    func exceeded(needing byteCount: Int) -> any Error {
        guard maximumBytes >= limit else { return AnswerRoom.Exceeded(neededBytes: min(byteCount, limit)) }
        return RPCStatus(
            .resourceExhausted,
            "the answer has more than \(limit) bytes; read the range in parts, with a limit, or raise --max-memory")
    }
}

/// Clients of etcd expect whole ranges, and not pages.
extension StateReader {
    /// Returns the encoded response to a read. Keys in their own order go straight from the state into it.
    ///
    /// If a request with a limit does not fit into the largest answer, it gets fewer keys.
    func encodedRange(_ request: EtcdRangeRequest, _ header: EtcdHeader, within size: AnswerSize) throws -> [UInt8] {
        let revision = Int64(clamping: changeRevision)
        if let key = request.simpleKey {
            let entries = try get(key).map { [EtcdKeyValue($0)] } ?? []
            try size.room.check(entries.first?.value.count ?? 0)
            return header.response(EtcdRangeResponse(revision: revision, entries: entries, count: Int64(entries.count)))
        }
        let query = KeyQuery(request)
        guard query.isInKeyOrder else {
            return header.response(
                EtcdRangeResponse(try readWhole(query, within: size), of: request, at: changeRevision))
        }
        let (limit, maximumBytes) = (query.limit.map { Int($0) } ?? .max, size.maximumBytes)
        var writer = RangeWriter(
            header, at: revision, expectedBytes: maximumBytes > AnswerSize.usualBytes ? maximumBytes : 256)
        var (count, byteCount) = (0, 0)
        let restCount = try forEach(in: query.range, at: query.revision, countsRest: true) { key, stored in
            guard count < limit, byteCount <= size.limit else { return false }
            count += 1
            let value = query.includesValues ? stored.value : UnsafeRawBufferPointer(start: nil, count: 0)
            byteCount += key.count + value.count + AnswerSize.entryBytes
            try size.room.check(byteCount)
            // From here on the answer is only measured.
            guard byteCount <= maximumBytes else { return true }
            writer.append(
                key: key, value: value, createRevision: Int64(clamping: stored.created),
                modRevision: Int64(clamping: stored.revision), version: Int64(clamping: stored.version),
                lease: Int64(bitPattern: stored.lease))
            return true
        }
        let isCut = byteCount > maximumBytes
        guard !isCut || (query.limit != nil && maximumBytes >= size.limit) else {
            // It may grow until the next attempt.
            throw size.exceeded(needing: byteCount + byteCount / 8)
        }
        return writer.finish(
            hasMore: (restCount > 0 || isCut) && !request.wantsCountOnly, count: Int64(count + restCount))
    }

    /// - Parameter usedBytes: the size of the earlier results in the same answer.
    /// - Throws: the error of ``AnswerSize/exceeded(needing:)`` if the result lacks keys for another reason than the limit
    ///   of the query, and ``AnswerRoom/Exceeded``.
    func readWhole(_ query: KeyQuery, within size: AnswerSize, usedBytes: Int = 0) throws -> KeyQueryResult {
        let maximumBytes = (size.room == .small ? MemoryShare.smallBytes : size.maximumBytes) - usedBytes
        let result = try read(query, maximumCount: size.maximumBytes / 64, maximumBytes: maximumBytes)
        let isWhole = !result.hasMore || result.entries.count == query.limit.map({ Int($0) })
        let byteCount = isWhole ? usedBytes + Self.size(of: result) : .max
        try size.room.check(byteCount)
        guard byteCount <= size.maximumBytes else { throw size.exceeded(needing: 2 * size.maximumBytes) }
        return result
    }

    private static func size(of result: KeyQueryResult) -> Int {
        result.entries.reduce(0) { $0 + $1.key.count + $1.value.count }
    }

    /// - Parameter transaction: one that only reads.
    func readWhole(_ transaction: NestedTransaction, within size: AnswerSize) throws -> NestedTransactionResult {
        var usedBytes = 0
        let output = try read(transaction) { query in
            let result = try readWhole(query, within: size, usedBytes: usedBytes)
            usedBytes += Self.size(of: result)
            return result
        }
        switch output {
        case .transaction(let result):
            guard let nested = result.nested else { throw RPCStatus.unexpected }
            return nested
        case .refused(let reason): throw RPCStatus(etcd: RefusalReason(decoding: reason))
        default: throw RPCStatus.unexpected
        }
    }
}
