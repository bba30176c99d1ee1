internal import CLMDB
internal import Raft
internal import RaftKeyValueModel

/// A consistent view of the state for a snapshot. It can be read on any thread while later writes continue.
///
/// It is one LMDB read transaction. The memory map must not move during a transaction, so the view is ended before the
/// map grows. Then the snapshot fails, and is repeated later.
final class StateView: @unchecked Sendable {
    // @unchecked: the transaction is used only under the lock, and LMDB allows any thread to use it (MDB_NOTLS).
    struct Live: @unchecked Sendable {
        // @unchecked: for the same reason as the view.
        fileprivate var transaction: OpaquePointer?
        fileprivate var place = Place.front
    }
    /// The next part of the state to read.
    fileprivate enum Place {
        case front
        case leases(after: [UInt8]?)
        case past(after: [UInt8]?, count: UInt32)
        case history(after: [UInt8]?)
        case keys(from: [UInt8])
        case end
    }
    /// The creator of the view also holds this, to end the view. It cannot hold the view itself, which another thread
    /// may be releasing at that moment.
    let live: Locked<Live>
    private let databases: Databases
    private let compacted: UInt64
    private let remembered: UInt64
    private let sum: StateChecksum.Scan
    private let takeover: StateTakeover?
    private let refersToHistory: Bool

    /// - Parameters:
    ///   - transaction: a read transaction. The view takes ownership of it.
    ///   - remembered: the first revision whose state is known.
    ///   - sum: a checksum scan of the same state.
    ///   - takeover: set if a new cluster will begin with this snapshot.
    ///   - refersToHistory: whether a value that the history holds is left out of its key's record.
    init(
        _ transaction: OpaquePointer, _ databases: Databases, compacted: UInt64, remembered: UInt64,
        _ sum: StateChecksum.Scan, takeover: StateTakeover?, refersToHistory: Bool
    ) {
        self.sum = sum
        self.takeover = takeover
        // A new cluster gets no history.
        self.refersToHistory = refersToHistory && takeover == nil
        live = Locked(Live(transaction: transaction))
        self.databases = databases
        self.compacted = compacted
        self.remembered = remembered
    }

    deinit { end() }

    func end() { Self.end(live) }

    static func end(_ live: Locked<Live>) {
        live.withLock { live in
            if let transaction = live.transaction { mdb_txn_abort(transaction) }
            live.transaction = nil
        }
    }

    /// Returns the next records, about `maximumBytes` in total; nil at the end.
    func next(maximumBytes: Int) throws -> [UInt8]? {
        try live.withLock { live in
            guard let transaction = live.transaction else {
                throw RaftError(.snapshotFailed, "the key-value state had to grow while its snapshot was written")
            }
            var bytes: [UInt8] = []
            // The last record may exceed `maximumBytes`.
            bytes.reserveCapacity(maximumBytes + maximumBytes / 8)
            while bytes.count < maximumBytes {
                switch live.place {
                case .front:
                    KeyValueRecord.append(compacted: takeover?.compacted ?? compacted, to: &bytes)
                    live.place = .leases(after: nil)
                case .leases(let last):
                    let last = try Self.read(databases.leases, after: last, transaction) { key, data in
                        let id = try LeaseReader.id(key)
                        KeyValueRecord.append(
                            lease: try newID(ofLease: id, transaction),
                            milliseconds: try LeaseReader.milliseconds(data), isChosen: LeaseReader.isChosen(data),
                            to: &bytes)
                        sum.add(lease: id)
                        return bytes.count < maximumBytes
                    }
                    if last == nil { KeyValueRecord.append(remembered: takeover?.compacted ?? remembered, to: &bytes) }
                    live.place = last.map { .leases(after: $0) } ?? .past(after: nil, count: 0)
                case .past where takeover != nil:
                    live.place = .keys(from: [])
                case .past(let last, var count):
                    var scanned = 0
                    let last = try Self.read(databases.previous, after: last, transaction) { _, data in
                        scanned += data.mv_size
                        var rest = UnsafeRawBufferPointer(data)
                        while !rest.isEmpty {
                            let previous = try StoredPrevious.take(&rest)
                            // What was set later is in the history.
                            guard previous.position.revision > compacted, previous.stored.revision <= compacted else {
                                continue
                            }
                            KeyValueRecord.append(
                                past: previous.stored, of: Array(previous.key), number: count, to: &bytes)
                            count &+= 1
                        }
                        return bytes.count < maximumBytes && scanned < HistoryReader.scanBytes
                    }
                    live.place = last.map { .past(after: $0, count: count) } ?? .history(after: nil)
                    // Most rows may be skipped. Do not keep the state from growing meanwhile.
                    if scanned >= HistoryReader.scanBytes { return bytes }
                case .history(let last):
                    let floor = ChangePosition(revision: compacted)
                    let last = try Self.read(databases.history, after: last, transaction) { _, data in
                        var rest = ByteReader(Array(UnsafeRawBufferPointer(data))[...], of: "a row of the history")
                        while !rest.rest.isEmpty {
                            let change = try KeyChange.takeBytes(&rest)
                            if change.position > floor { KeyValueRecord.append(change: change.bytes, to: &bytes) }
                        }
                        return bytes.count < maximumBytes
                    }
                    live.place = last.map { .history(after: $0) } ?? .keys(from: [])
                case .keys(let first):
                    let cursor = try KeyCursor(transaction, databases, from: first)
                    var scanned = 0
                    while bytes.count < maximumBytes, scanned < HistoryReader.scanBytes, let key = cursor.key {
                        let stored = try StoredValue(cursor.data)
                        scanned += stored.value.count
                        try append(Array(key), stored, transaction, to: &bytes)
                        sum.add(key, cursor.data)
                        try cursor.next()
                    }
                    if let next = cursor.key {
                        live.place = .keys(from: Array(next))
                        // The checksum reads values that are left out, too. Do not keep the state from growing.
                        if scanned >= HistoryReader.scanBytes { return bytes }
                    } else {
                        try sum.end()
                        live.place = .end
                    }
                case .end: return bytes.isEmpty ? nil : bytes
                }
            }
            return bytes
        }
    }

    private func append(
        _ key: [UInt8], _ stored: StoredValue, _ transaction: OpaquePointer, to bytes: inout [UInt8]
    ) throws {
        if refersToHistory, stored.revision > compacted {
            return KeyValueRecord.append(
                reference: key, revision: stored.revision, valueCount: stored.value.count, to: &bytes)
        }
        let head = try takeover?.renumber(stored.head, lease: newID(ofLease: stored.lease, transaction)) ?? stored.head
        KeyValueRecord.append(key: key, head: head, stored.value, to: &bytes)
    }

    /// Returns the id of a lease in the cluster that begins with this snapshot. Ids that clients have chosen stay the
    /// same.
    private func newID(ofLease id: UInt64, _ transaction: OpaquePointer) throws -> UInt64 {
        guard let takeover, takeover.renumber(id) != id else { return id }
        let leases = LeaseReader(transaction: transaction, databases: databases)
        return try leases.hasRevision(id) ? leases.free(takeover.renumber(id)) : id
    }

    /// Passes all rows after `key` to `body` until it returns false. Without a key, starts at the first row.
    ///
    /// - Returns: the key of the last row that was passed; nil if there was none.
    static func read(
        _ database: MDB_dbi, after key: [UInt8]?, _ transaction: OpaquePointer,
        _ body: (_ key: UnsafeRawBufferPointer, _ data: MDB_val) throws -> Bool
    ) throws -> [UInt8]? {
        var cursor: OpaquePointer?
        try Environment.check(mdb_cursor_open(transaction, database, &cursor), "open a cursor")
        defer { mdb_cursor_close(cursor) }
        var found = MDB_val()
        var data = MDB_val()
        var code: Int32
        if let key {
            code = key.withUnsafeBytes { bound in
                var place = MDB_val(bound)
                let code = mdb_cursor_get(cursor, &place, &data, MDB_SET_RANGE)
                found = place
                return code
            }
            if code == 0, UnsafeRawBufferPointer(found).elementsEqual(key) {
                code = mdb_cursor_get(cursor, &found, &data, MDB_NEXT)
            }
        } else {
            code = mdb_cursor_get(cursor, &found, &data, MDB_FIRST)
        }
        var last: [UInt8]?
        while code != MDB_NOTFOUND {
            try Environment.check(code, "read the state")
            last = Array(UnsafeRawBufferPointer(found))
            guard try body(UnsafeRawBufferPointer(found), data) else { break }
            code = mdb_cursor_get(cursor, &found, &data, MDB_NEXT)
        }
        return last
    }
}
