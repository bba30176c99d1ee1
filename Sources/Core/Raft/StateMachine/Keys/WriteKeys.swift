/// The idempotency keys of writes, with their replies. They are replicated state, next to the ``SessionTable``.
///
/// A run takes the same two steps as there: `decide` and `reserve` for its entries, and `record` once the state machine has
/// replied. A reserved key counts and expires like a stored one, so it makes no difference where the runs end.
///
/// The reply of each ``KeyRecord`` begins with the index and the term of the entry that has applied the command.
///
/// Invariant: a key is forgotten only by an entry whose time has reached its expiry.
struct WriteKeys: Sendable {
    private static let idSize = 16
    /// In the files of a state machine, the keys are rows of this session. They come after those of all real ones.
    private static let rowSession = SessionID(.max)

    private var stored = MessageKeys()
    /// The keys of the open run, without their replies.
    private var reserved = MessageKeys()
    /// Whether to collect changes, for a state machine that stores the keys in its own files.
    var keepsChanges = false
    private var changes: [SessionRecord] = []

    init() {}

    var count: Int { stored.count + reserved.count }
    var byteCount: Int { stored.byteCount }
    var digest: UInt64 { stored.log.digest &+ reserved.log.digest }

    // MARK: Runs

    /// Forgets the keys that have expired, and says what to do with a command that has this one.
    mutating func decide(_ key: KeyHeader) -> SessionTable.Decision {
        guard let time = key.time else { return .refuse(.keyWithoutTime) }
        var removed: [SessionRecord] = []
        stored.forget(through: time) { [keepsChanges] in
            if keepsChanges { removed.append(SessionRecord(key: Self.rowKey(of: $0), value: nil)) }
        }
        changes += removed
        reserved.forget(through: time)

        let pending = reserved[key.hash]
        guard let known = pending ?? stored[key.hash] else {
            return key.mayBeNew ? .apply : .refuse(.keysFull(count))
        }
        guard known.messageDigest == key.commandDigest else { return .refuse(.keyReused) }
        return .repeated(Self.entry(of: known), pending == nil ? .kept(known.reply.dropFirst(Self.idSize)) : .pending)
    }

    /// Call it for a command that `decide` has accepted, if it is applied.
    mutating func reserve(_ key: KeyHeader, at id: LogID) {
        guard let time = key.time else { return }
        var reply: [UInt8] = []
        reply.put(id)
        reserved.add(
            KeyRecord(
                hash: key.hash, messageDigest: key.commandDigest, expiry: time + .seconds(key.lifetimeSeconds),
                name: [], reply: reply[...]))
    }

    /// Stores the reply to an applied command, unless its key has expired within the run.
    mutating func record(_ reply: [UInt8], for hash: KeyHash, at id: LogID) {
        guard let key = reserved[hash], Self.entry(of: key) == id else { return }
        let record = KeyRecord(
            hash: hash, messageDigest: key.messageDigest, expiry: key.expiry, name: [], reply: key.reply + reply)
        stored.add(record)
        if keepsChanges { changes.append(Self.row(of: record)) }
    }

    mutating func endRun() { if !reserved.isEmpty { reserved = MessageKeys() } }

    private static func entry(of record: KeyRecord) -> LogID {
        var reader = ByteReader(record.reply, of: "idempotency key")
        return (try? reader.takeLogID()) ?? .zero
    }

    // MARK: Snapshots

    /// The records, page by page.
    var encoded: [ArraySlice<UInt8>] { stored.log.encoded }

    /// - Parameter parts: each has whole records.
    init(decoding parts: [ArraySlice<UInt8>]) throws(RaftError) {
        for part in parts { try stored.restore(part) }
    }

    // MARK: Rows

    /// Returns the changes since the last call, in the order of their keys.
    mutating func takeChanges() -> [SessionRecord] {
        guard !changes.isEmpty else { return [] }
        return exchange(&changes, with: []).sorted { $0.key.lexicographicallyPrecedes($1.key) }
    }

    /// All rows, in order.
    var rows: [SessionRecord] {
        var rows: [SessionRecord] = []
        for page in encoded {
            var reader = ByteReader(page, of: "idempotency key")
            while let record = try? KeyRecord(from: &reader) { rows.append(Self.row(of: record)) }
        }
        return rows
    }

    /// Takes its own rows from the end of a state machine's, and leaves those of the sessions.
    init(taking rows: inout [SessionRecord]) throws(RaftError) {
        let prefix = SessionRecord.Key(session: Self.rowSession, sequence: nil).bytes
        let start = rows.lastIndex { !$0.key.starts(with: prefix) }.map { $0 + 1 } ?? 0
        try self.init(decoding: rows[start...].map { ($0.value ?? [])[...] })
        rows.removeSubrange(start...)
    }

    private static func rowKey(of record: KeyRecord) -> SessionRecord.Key {
        SessionRecord.Key(session: rowSession, sequence: entry(of: record).index.rawValue)
    }

    private static func row(of record: KeyRecord) -> SessionRecord {
        var value: [UInt8] = []
        record.encode(into: &value)
        return SessionRecord(key: rowKey(of: record), value: value)
    }
}
