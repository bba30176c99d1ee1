/// A row of the session table, for a state machine with files of its own. It must store `value` under `key`, or remove
/// the stored value if `value` is nil. It need not know the meaning of either.
public struct SessionRecord: Hashable, Sendable {
    /// 8 or 16 bytes. Their order is that of the sessions and their commands, and then of the idempotency keys.
    public let key: [UInt8]
    public let value: [UInt8]?

    public init(key: [UInt8], value: [UInt8]?) {
        self.key = key
        self.value = value
    }

    /// Identifies a session or one of its commands.
    struct Key: Hashable, Comparable {
        var session: SessionID
        var sequence: UInt64?

        static func < (a: Key, b: Key) -> Bool {
            if a.session != b.session { return a.session < b.session }
            guard let second = b.sequence else { return false }
            return a.sequence.map { $0 < second } ?? true
        }

        var bytes: [UInt8] {
            var bytes: [UInt8] = []
            bytes.reserveCapacity(16)
            bytes.put(session.rawValue.byteSwapped)
            if let sequence { bytes.put(sequence.byteSwapped) }
            return bytes
        }

        init(session: SessionID, sequence: UInt64?) {
            self.session = session
            self.sequence = sequence
        }

        init(_ bytes: [UInt8]) throws(RaftError) {
            var rest = ByteReader(bytes[...], of: "session key")
            session = SessionID(try rest.take(UInt64.self).byteSwapped)
            sequence = rest.rest.isEmpty ? nil : try rest.take(UInt64.self).byteSwapped
            try rest.end()
        }
    }

    init(key: Key, value: [UInt8]?) { self.init(key: key.bytes, value: value) }
}

// MARK: - Bytes

// A session (little-endian): u64 last active · u64 lowest · u32 maximum replies, u32 maximum reply bytes ·
// if it has an owner, u32 length and its name.
// A command: u64 term, u64 index · u8 1 if the reply follows, 2 if it was dropped · reply.

extension SessionTable {
    func value(of key: SessionRecord.Key) -> [UInt8]? {
        guard let session = sessions[key.session] else { return nil }
        guard let sequence = key.sequence else { return session.encoded }
        let position = session.position(of: sequence)
        guard position < session.records.count, session.records[position].sequence == sequence else { return nil }
        return session.records[position].encoded
    }

    /// All rows, in order.
    var records: [SessionRecord] {
        sessions.sorted { $0.key < $1.key }.flatMap { id, session in
            [SessionRecord(key: .init(session: id, sequence: nil), value: session.encoded)]
                + session.records.map {
                    SessionRecord(key: .init(session: id, sequence: $0.sequence), value: $0.encoded)
                }
        }
    }

    /// - Throws: ``RaftError/Code/corrupt`` if these are not the rows of one table, in order.
    init(_ records: [SessionRecord]) throws(RaftError) {
        func corrupt(_ reason: String) -> RaftError { RaftError(.corrupt, "table of sessions: \(reason)") }
        var current: (id: SessionID, session: Session)?
        var last: SessionRecord.Key?
        for row in records {
            let key = try SessionRecord.Key(row.key)
            if let last, !(last < key) { throw corrupt("the rows are out of order at session \(key.session)") }
            last = key
            guard let value = row.value else { throw corrupt("a row without a value") }
            guard let sequence = key.sequence else {
                if let current { insert(current.session, current.id) }
                current = (key.session, try Session(decoding: value))
                continue
            }
            guard current?.id == key.session else {
                throw corrupt("there is a reply for session \(key.session), but no such session")
            }
            let record = try Record(sequence, decoding: value)
            current!.session.records.append(record)
            if case .kept(let bytes) = record.reply { current!.session.replyBytes += bytes.count }
        }
        if let current { insert(current.session, current.id) }
    }

    private static let version: UInt8 = 1

    /// The bytes at the beginning of a snapshot: u8 version 1 · u32 number of rows · for each row: u8 length of its
    /// key, key, u32 length of its value, value. Equal tables have equal bytes. An empty table has none.
    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        encode(into: &bytes)
        return bytes
    }

    /// Appends ``encoded``. The replies may be a large part of the memory, so they are copied only once.
    func encode(into bytes: inout [UInt8]) {
        if isEmpty { return }
        let rowCount = sessions.values.reduce(count) { $0 + $1.records.count }
        let nameBytes = owners.values.reduce(0) { $0 + $1.utf8.count }
        // The rest of a row takes at most 41 bytes.
        bytes.reserveCapacity(bytes.count + 5 + 41 * rowCount + nameBytes + replyBytes)
        bytes.append(Self.version)
        bytes.put(UInt32(rowCount))
        func putRow(_ id: SessionID, _ sequence: UInt64?, _ value: [UInt8]) {
            let key = SessionRecord.Key(session: id, sequence: sequence).bytes
            bytes.append(UInt8(key.count))
            bytes += key
            bytes.put(counted: value)
        }
        for (id, session) in sessions.sorted(by: { $0.key < $1.key }) {
            putRow(id, nil, session.encoded)
            for record in session.records { putRow(id, record.sequence, record.encoded) }
        }
    }

    /// - Throws: ``RaftError/Code/corrupt`` if the bytes are not exactly one table.
    init(decoding bytes: [UInt8], from start: Int = 0) throws(RaftError) {
        if bytes.count == start {
            self.init()
            return
        }
        var rest = ByteReader(bytes[start...], of: "table of sessions")
        let version = try rest.take(UInt8.self)
        guard version == Self.version else {
            throw RaftError(
                .unknownFormat, "table of sessions: version \(version); this program supports \(Self.version)")
        }
        let count = try rest.take(UInt32.self)
        var rows: [SessionRecord] = []
        for _ in 0..<count {
            let key = Array(try rest.take(count: Int(try rest.take(UInt8.self))))
            rows.append(SessionRecord(key: key, value: Array(try rest.take(count: Int(try rest.take(UInt32.self))))))
        }
        try rest.end()
        try self.init(rows)
    }

    /// A checksum of the table, by which simulations compare tables.
    var digest: UInt64 { StableHash.fnv(encoded) }
}

extension SessionTable.Session {
    fileprivate var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(24)
        bytes.put(lastActive.rawValue)
        bytes.put(lowest)
        bytes.put(UInt32(clamping: maximumReplies))
        bytes.put(UInt32(clamping: maximumReplyBytes))
        if let owner { bytes.put(counted: Array(owner.utf8)) }
        return bytes
    }

    fileprivate init(decoding bytes: [UInt8]) throws(RaftError) {
        var rest = ByteReader(bytes[...], of: "session")
        lastActive = LogIndex(try rest.take(UInt64.self))
        lowest = try rest.take(UInt64.self)
        maximumReplies = Int(try rest.take(UInt32.self))
        maximumReplyBytes = Int(try rest.take(UInt32.self))
        if !rest.rest.isEmpty { owner = String(decoding: try rest.takeCounted(), as: UTF8.self) }
        try rest.end()
    }
}

extension SessionTable.Record {
    fileprivate var encoded: [UInt8] {
        var bytes: [UInt8] = []
        if case .kept(let reply) = reply { bytes.reserveCapacity(17 + reply.count) }
        bytes.put(id.term.rawValue)
        bytes.put(id.index.rawValue)
        switch reply {
        case .kept(let reply):
            bytes.append(1)
            bytes += reply
        case .dropped, .pending: bytes.append(2)
        }
        return bytes
    }

    fileprivate init(_ sequence: UInt64, decoding bytes: [UInt8]) throws(RaftError) {
        var rest = ByteReader(bytes[...], of: "reply of a session")
        let term = Term(try rest.take(UInt64.self))
        self.init(
            sequence: sequence, id: LogID(term: term, index: LogIndex(try rest.take(UInt64.self))), reply: .dropped)
        switch try rest.take(UInt8.self) {
        case 1: reply = .kept(rest.rest)
        case 2: try rest.end()
        case let tag: throw RaftError(.corrupt, "reply of a session: tag \(tag)")
        }
    }
}
