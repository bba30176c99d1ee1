internal import RaftEtcd
internal import RaftKeyValue
internal import RaftKeyValueModel
internal import RaftTransport

extension EtcdStore {
    /// Each part is a read of its own: it waits for memory, takes turns with other long reads, and obeys the permissions of
    /// its time.
    func rangePart(from cursor: EtcdRangeCursor, for caller: EtcdCaller, answer: @escaping Answer<EtcdRangePart>) {
        let query = KeyQuery(cursor.request)
        read(cursor.request.consistency, caller, at: query.revision, answer) { [self] state, size in
            try state.rights(of: caller.principal)?.checkRead(query.range)
            return try state.rangePart(query, cursor, header, within: size.room)
        }
    }
}

extension StateReader {
    /// Only a part with a single key may be larger.
    private static let maximumPartBytes = 1 << 20

    fileprivate func rangePart(
        _ query: KeyQuery, _ cursor: EtcdRangeCursor, _ header: EtcdHeader, within room: AnswerRoom
    ) throws -> EtcdRangePart {
        let limit = query.limit.map { Int64($0) } ?? .max
        var (writer, count, byteCount) = (RangeWriter(), Int64(0), 0)
        var next: [UInt8]?
        _ = try forEach(in: query.range, at: query.revision, countsRest: false) { key, stored in
            let value = query.includesValues ? stored.value : UnsafeRawBufferPointer(start: nil, count: 0)
            byteCount += key.count + value.count + AnswerSize.entryBytes
            guard count < limit, count == 0 || byteCount <= Self.maximumPartBytes else {
                next = Array(key)
                return false
            }
            try room.check(byteCount)
            count += 1
            writer.append(
                key: key, value: value, createRevision: Int64(clamping: stored.created),
                modRevision: Int64(clamping: stored.revision), version: Int64(clamping: stored.version),
                lease: Int64(bitPattern: stored.lease))
            return true
        }
        let firstRevision = cursor.firstRevision ?? Int64(clamping: changeRevision)
        var restCount = 0
        if let next, count < limit {
            var rest = cursor
            rest.firstRevision = firstRevision
            rest.advance(to: next, by: count, at: Int64(clamping: query.revision ?? current))
            return EtcdRangePart(writer.bytes, rest: rest)
        } else if let next {
            let rest = KeyRange(from: next, upTo: query.range.upTo)
            restCount = try forEach(in: rest, at: query.revision, countsRest: true) { _, _ in false }
        }
        writer.append(header, at: firstRevision)
        return EtcdRangePart(
            writer.finish(
                hasMore: restCount > 0 && !cursor.request.wantsCountOnly,
                count: cursor.sentCount + count + Int64(restCount)))
    }
}
