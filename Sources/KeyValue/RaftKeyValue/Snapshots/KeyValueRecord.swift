internal import Raft
internal import RaftKeyValueModel

/// One record of a snapshot.
///
/// A snapshot of the key-value state begins with ``header``. Then follow the start of its history, its leases, the
/// changes of its history in order, and its keys in order. Older versions write the keys before the history. The records
/// are (little-endian):
///
///     u8 1 · u32 length of the key · u32 length of the value · u64 revision · u64 created · u64 version
///          · u64 lease (0: none) · key · value
///     u8 2 · u32 length · a change
///     u8 3 · u64 the last revision whose history is deleted
///     u8 4 · u64 lease · u64 its time in milliseconds
///     u8 5 · the same, for a lease whose id a client has chosen
///     u8 6 · u32 length of the key · u32 length of the value · u64 revision · key
///     u8 7 · u64 member · u64 its quota in bytes
///     u8 8 · u32 length of the rules · u64 offset of revisions · u64 last compaction by a client · permissions
///     u8 9 · u8 length of the name · a lease, as kind 4 or 5 · the name of its owner
///     u8 10 · as kind 7 · u64 the member's room for history
///     u8 11 · u64 start of the ``HistoryWindow`` · u64 its size
///
/// Kind 6 stands for kind 1 if the history has the key's last change, so that the value is not written twice.
///
/// The first byte is the kind of the record. A reader refuses a kind that it does not know, which a later version has
/// written.
///
/// Reads of past revisions also need the first state of each key that the history changes. These states are written as
/// changes of revision 0, in front of the others. Older versions accept them, and compact them away when they have read
/// the snapshot.
///
///     ordinal 1: without a key · value: u64 the first revision whose state is known
///     others:    the key · value: u64 its revision, its value · created, version and lease as usual
enum KeyValueRecord {
    case key(KeyValue)
    /// A key that is as its last change in the history has left it.
    case reference([UInt8], revision: UInt64, valueCount: Int)
    case change(KeyChange)
    /// The first revision whose state is known. Its absence means that an older version has written the snapshot.
    case remembered(UInt64)
    /// The state of a key before the first change in the history.
    case past(KeyValue)
    case compacted(UInt64)
    case lease(UInt64, milliseconds: UInt64, isChosen: Bool, owner: String? = nil)
    case quota(MemberQuota)
    case window(HistoryWindow)
    /// See ``StateHead``. Left out while there is nothing to say, so that older versions can read the snapshot.
    case settings(offset: UInt64, clientCompaction: UInt64, AccessRules?)

    static let header = Array("RAFTKV03".utf8)
    /// The headers of older layouts, whose keys have no created revision and version, or no lease. They are refused,
    /// because the missing numbers cannot be restored, and members that begin with different snapshots would end up
    /// with different states.
    private static let earlierHeaders = ["RAFTKV01", "RAFTKV02"].map { Array($0.utf8) }
    private static let keyHeadSize = 41
    private static let referenceHeadSize = 17

    /// Appends the last revision whose history is deleted.
    static func append(compacted revision: UInt64, to bytes: inout [UInt8]) {
        bytes.append(3)
        bytes.put(revision)
    }

    static func append(
        lease id: UInt64, milliseconds: UInt64, isChosen: Bool = false, owner: String? = nil, to bytes: inout [UInt8]
    ) {
        if let owner { bytes += [9, UInt8(clamping: owner.utf8.count)] }
        bytes.append(isChosen ? 5 : 4)
        bytes.put(id)
        bytes.put(milliseconds)
        if let owner { bytes += owner.utf8 }
    }

    static func append(settingsOf head: StateHead, offset: UInt64, to bytes: inout [UInt8]) {
        guard offset > 0 || head.clientCompaction > 0 || !head.policy.bytes.isEmpty else { return }
        bytes.append(8)
        bytes.put(UInt32(head.policy.bytes.count))
        bytes.put(offset)
        bytes.put(head.clientCompaction)
        bytes += head.policy.bytes
    }

    static func append(_ quota: MemberQuota, to bytes: inout [UInt8]) {
        bytes.append(quota.historyBytes == 0 ? 7 : 10)
        bytes.put(quota.member)
        bytes.put(quota.byteCount)
        if quota.historyBytes > 0 { bytes.put(quota.historyBytes) }
    }

    static func append(_ window: HistoryWindow, to bytes: inout [UInt8]) {
        bytes.append(11)
        bytes.put(window.start)
        bytes.put(UInt64(window.byteCount))
    }

    /// Appends an encoded change as it is. A snapshot contains the whole history, and decoding and encoding each change
    /// would cost more than applying it did.
    static func append(change stored: some Collection<UInt8>, to bytes: inout [UInt8]) {
        bytes.append(2)
        bytes.put(UInt32(stored.count))
        bytes.append(contentsOf: stored)
    }

    /// Appends the first revision whose state is known.
    static func append(remembered revision: UInt64, to bytes: inout [UInt8]) {
        appendPast(1, [], (withUnsafeBytes(of: revision.littleEndian) { Array($0) }, 0, 0, 0), to: &bytes)
    }

    /// Appends the state of a key before the first change in the history.
    ///
    /// - Parameter number: how many of these records there are so far.
    static func append(past stored: StoredValue, of key: [UInt8], number: UInt32, to bytes: inout [UInt8]) {
        let value = withUnsafeBytes(of: stored.revision.littleEndian) { Array($0) } + stored.value
        appendPast(number &+ 2, key, (value, stored.created, stored.version, stored.lease), to: &bytes)
    }

    private static func appendPast(
        _ ordinal: UInt32, _ key: [UInt8], _ set: (value: [UInt8], created: UInt64, version: UInt64, lease: UInt64),
        to bytes: inout [UInt8]
    ) {
        var change: [UInt8] = []
        KeyChange.encode(ChangePosition(revision: 0, ordinal: ordinal), key, set, into: &change)
        append(change: change[...], to: &bytes)
    }

    private init(_ change: KeyChange) throws {
        guard change.revision == 0 else {
            self = .change(change)
            return
        }
        guard let entry = change.entry, entry.value.count >= 8 else {
            throw RaftError(.corrupt, "key-value snapshot: a past state without its revision")
        }
        let revision = try UInt64(decoding: entry.value.prefix(8))
        if change.key.isEmpty {
            self = .remembered(revision)
        } else {
            self = .past(
                KeyValue(
                    key: change.key, value: Array(entry.value.dropFirst(8)), revision: revision,
                    created: entry.created, version: entry.version, lease: entry.lease))
        }
    }

    /// Appends a key with its value.
    static func append(
        key: some Collection<UInt8>, head: KeyHead, _ value: UnsafeRawBufferPointer, to bytes: inout [UInt8]
    ) {
        bytes.append(1)
        bytes.put(UInt32(key.count))
        bytes.put(UInt32(value.count))
        bytes.put(head.revision)
        bytes.put(head.created)
        bytes.put(head.version)
        bytes.put(head.lease)
        bytes += key
        bytes.append(contentsOf: value)
    }

    /// Appends a key whose last change is in the history.
    static func append(
        reference key: some Collection<UInt8>, revision: UInt64, valueCount: Int, to bytes: inout [UInt8]
    ) {
        bytes.append(6)
        bytes.put(UInt32(key.count))
        bytes.put(UInt32(valueCount))
        bytes.put(revision)
        bytes += key
    }

    /// The error for a snapshot without any bytes. Even a state without keys has a header.
    static var missingState: RaftError {
        RaftError(.corrupt, "the snapshot has no state: it is that of a witness; use one from another member")
    }

    /// Removes the header from the front of `bytes`.
    ///
    /// - Throws: ``RaftError/Code/corrupt`` if it is not the header of this version.
    static func takeHeader(from bytes: inout [UInt8]) throws {
        if earlierHeaders.contains(where: { bytes.starts(with: $0) }) {
            throw RaftError(
                .corrupt,
                "the snapshot has an older layout, without versions of keys; read its keys with the version of raft that wrote it, and put them into a new cluster"
            )
        }
        guard bytes.starts(with: header) else {
            throw RaftError(
                .corrupt,
                "the snapshot does not begin with the header of a key-value state; is it from another state machine?")
        }
        bytes.removeFirst(header.count)
    }

    /// Removes all complete records from the front of `bytes`, and passes them to `body`. An incomplete one remains.
    ///
    /// - Throws: ``RaftError/Code/corrupt`` for an invalid record.
    static func takeAll(from bytes: inout [UInt8], _ body: (KeyValueRecord) throws -> Void) throws {
        var rest = bytes[...]
        while let (record, count) = try take(rest) {
            try body(record)
            rest = rest.dropFirst(count)
        }
        bytes.removeFirst(bytes.count - rest.count)
    }

    private static func takeLengths(_ rest: inout ByteReader) throws -> (key: Int, value: Int) {
        let (keyCount, valueCount) = (Int(try rest.take(UInt32.self)), Int(try rest.take(UInt32.self)))
        guard (1...KeyValueLimits.maximumLongKeyBytes).contains(keyCount), valueCount <= 1 << 26 else {
            throw RaftError(.corrupt, "key-value snapshot: a key of \(keyCount) bytes with a value of \(valueCount)")
        }
        return (keyCount, valueCount)
    }

    /// Decodes the first record, and returns it with its size; nil if it is not complete yet.
    private static func take(_ bytes: ArraySlice<UInt8>) throws -> (KeyValueRecord, byteCount: Int)? {
        guard let tag = bytes.first else { return nil }
        var rest = ByteReader(bytes.dropFirst(), of: "key-value snapshot")
        switch tag {
        case 1:
            guard bytes.count >= keyHeadSize else { return nil }
            let (keyCount, valueCount) = try takeLengths(&rest)
            let byteCount = keyHeadSize + keyCount + valueCount
            guard bytes.count >= byteCount else { return nil }
            let (revision, created) = (try rest.take(UInt64.self), try rest.take(UInt64.self))
            let (version, lease) = (try rest.take(UInt64.self), try rest.take(UInt64.self))
            let key = Array(try rest.take(count: keyCount))
            let value = Array(try rest.take(count: valueCount))
            return (
                .key(
                    KeyValue(
                        key: key, value: value, revision: revision, created: created, version: version,
                        lease: lease == 0 ? nil : lease)), byteCount
            )
        case 2:
            guard bytes.count >= 5 else { return nil }
            let count = Int(try rest.take(UInt32.self))
            guard count <= 1 << 27 else {
                throw RaftError(.corrupt, "key-value snapshot: a change of \(count) bytes")
            }
            guard bytes.count >= 5 + count else { return nil }
            let changes = try KeyChange.all(decoding: try rest.take(count: count))
            guard let change = changes.first, changes.count == 1 else {
                throw RaftError(.corrupt, "key-value snapshot: a record with \(changes.count) changes instead of one")
            }
            return (try KeyValueRecord(change), 5 + count)
        case 3:
            guard bytes.count >= 9 else { return nil }
            return (.compacted(try rest.take(UInt64.self)), 9)
        case 4, 5:
            guard bytes.count >= 17 else { return nil }
            let id = try rest.take(UInt64.self)
            return (.lease(id, milliseconds: try rest.take(UInt64.self), isChosen: tag == 5), 17)
        case 6:
            guard bytes.count >= referenceHeadSize else { return nil }
            let (keyCount, valueCount) = try takeLengths(&rest)
            guard bytes.count >= referenceHeadSize + keyCount else { return nil }
            let revision = try rest.take(UInt64.self)
            let key = Array(try rest.take(count: keyCount))
            return (.reference(key, revision: revision, valueCount: valueCount), referenceHeadSize + keyCount)
        case 7:
            guard bytes.count >= 17 else { return nil }
            return (.quota(MemberQuota(member: try rest.take(UInt64.self), byteCount: try rest.take(UInt64.self))), 17)
        case 8:
            guard bytes.count >= 21 else { return nil }
            let (count, offset) = (Int(try rest.take(UInt32.self)), try rest.take(UInt64.self))
            guard count <= AccessRules.maximumBytes, offset <= StoreCommand.maximumRevision else {
                throw RaftError(
                    .corrupt, "key-value snapshot: permissions of \(count) bytes, and an offset of \(offset)")
            }
            guard bytes.count >= 21 + count else { return nil }
            let compaction = try rest.take(UInt64.self)
            let rules = count == 0 ? nil : try AccessRules(decoding: try rest.take(count: count))
            return (.settings(offset: offset, clientCompaction: compaction, rules), 21 + count)
        case 9:
            guard let count = bytes.dropFirst().first.map(Int.init), bytes.count >= 19 + count else { return nil }
            let isChosen = try rest.take(count: 2).last == 5
            let (id, milliseconds) = (try rest.take(UInt64.self), try rest.take(UInt64.self))
            guard let owner = String(validating: try rest.take(count: count), as: UTF8.self) else {
                throw RaftError(.corrupt, "key-value snapshot: the owner of lease \(id) is not a name")
            }
            return (.lease(id, milliseconds: milliseconds, isChosen: isChosen, owner: owner), 19 + count)
        case 10:
            guard bytes.count >= 25 else { return nil }
            let (member, count) = (try rest.take(UInt64.self), try rest.take(UInt64.self))
            return (.quota(MemberQuota(member: member, byteCount: count, historyBytes: try rest.take(UInt64.self))), 25)
        case 11:
            guard bytes.count >= 17 else { return nil }
            let (start, count) = (try rest.take(UInt64.self), try rest.take(UInt64.self))
            guard count < 1 << 62 else { throw RaftError(.corrupt, "key-value snapshot: a history of \(count) bytes") }
            return (.window(HistoryWindow(start: start, byteCount: Int(count))), 17)
        default:
            throw RaftError(
                .corrupt,
                "key-value snapshot: this version does not know records of kind \(tag); run the version that wrote it, or a later one"
            )
        }
    }

    /// Passes all records of a snapshot to `body`, and verifies the checksum of every byte.
    ///
    /// - Parameter progress: called with the number of bytes read so far.
    static func readAll(
        of snapshot: any SnapshotReader, progress: (Int) -> Void = { _ in }, body: (KeyValueRecord) throws -> Void
    ) throws {
        if let reason = snapshot.manifest.unfitnessAsBackup { throw RaftError(.corrupt, reason) }
        guard snapshot.manifest.byteCount > 0 else { throw missingState }
        var contents = SnapshotContents(snapshot)
        // The clients' sessions come first.
        var skipped = Int(clamping: snapshot.manifest.sessionBytes)
        var hasHeader = false
        var bytes: [UInt8] = []
        var readCount = 0
        while let piece = try contents.next() {
            readCount += piece.count
            progress(readCount)
            let rest = piece.dropFirst(skipped)
            skipped -= piece.count - rest.count
            bytes += rest
            if !hasHeader {
                guard bytes.count >= header.count else { continue }
                try takeHeader(from: &bytes)
                hasHeader = true
            }
            try takeAll(from: &bytes, body)
        }
        guard bytes.isEmpty else {
            throw RaftError(.corrupt, "the last \(bytes.count) bytes of the snapshot are not a complete record")
        }
    }
}
