internal import CChecksum

/// The purpose of an entry.
public enum EntryKind: UInt8, Sendable {
    /// An entry without a command, which a leader appends at the start of its term (§8).
    case blank = 0
    /// A command for the state machine.
    case command = 1
    /// A ``ClusterConfiguration``.
    case configuration = 2
    /// A command sent in a client session. Its payload begins with the session and the number of the command.
    case sessionCommand = 3
    /// An operation on a session itself: to register it, keep it alive or end it.
    case session = 4

    /// The bit by which a batch remembers that it may hold an entry of this kind; 0 for the common kind.
    fileprivate var flag: UInt8 {
        switch self {
        case .command: 0
        case .configuration: 1
        case .sessionCommand, .session: 2
        case .blank: 4
        }
    }
}

/// An *entry record*. Its bytes are the same in memory, on every disk and on the wire (little-endian):
///
///     offset  0  u32  CRC-32C of everything after it, payload included
///             4  u32  payload length
///             8  u64  index
///            16  u64  term
///            24  u32  group (0: this cluster's only group)
///            28  u8   kind
///            29  u8   record version, 1
///            30  u16  zero
///            32  payload
package enum EntryFormat {
    /// The number of bytes before the payload.
    package static let headerSize = 32
    static let version: UInt8 = 1

    /// Appends one record to `bytes`.
    @inline(__always)
    static func append(
        to bytes: inout [UInt8], group: UInt32, kind: EntryKind, id: LogID, payload: UnsafeRawBufferPointer
    ) {
        let start = bytes.count
        withUnsafeTemporaryAllocation(byteCount: headerSize, alignment: 8) { header in
            header.storeBytes(of: 0, toByteOffset: 0, as: UInt32.self)
            header.storeBytes(of: UInt32(payload.count).littleEndian, toByteOffset: 4, as: UInt32.self)
            header.storeBytes(of: id.index.rawValue.littleEndian, toByteOffset: 8, as: UInt64.self)
            header.storeBytes(of: id.term.rawValue.littleEndian, toByteOffset: 16, as: UInt64.self)
            header.storeBytes(of: group.littleEndian, toByteOffset: 24, as: UInt32.self)
            header.storeBytes(of: kind.rawValue, toByteOffset: 28, as: UInt8.self)
            header.storeBytes(of: version, toByteOffset: 29, as: UInt8.self)
            header.storeBytes(of: 0, toByteOffset: 30, as: UInt16.self)
            bytes.append(contentsOf: header.assumingMemoryBound(to: UInt8.self))
        }
        // Bound to UInt8, because raw bytes would be copied one by one.
        if !payload.isEmpty { bytes.append(contentsOf: payload.assumingMemoryBound(to: UInt8.self)) }
        bytes.withUnsafeMutableBytes { all in
            let body = all[(start + 4)...]
            let crc = raft_crc32c(0, UnsafeRawBufferPointer(rebasing: body).baseAddress, body.count)
            all.storeBytes(of: crc.littleEndian, toByteOffset: start, as: UInt32.self)
        }
    }
}

/// The error for bytes that are not a valid sequence of entry records.
public struct MalformedRecords: Error, Hashable, Sendable, CustomStringConvertible {
    /// The offset of the first invalid record.
    public let offset: Int
    public let reason: String
    public var description: String { "entry record at offset \(offset): \(reason)" }
}

/// A sequence of entries with consecutive indexes and terms that never decrease, stored as encoded records.
///
/// Slices share the bytes. The leader that accepts the commands encodes the records once. The same bytes go to its
/// disk, to every peer, and to every peer's disk.
public struct EntryBatch: Sendable {
    /// Whole records, back to back. A slice of a batch uses only part of them.
    @usableFromInline let storage: [UInt8]
    /// The offset of each record in `storage`, and the end of the last one.
    private let offsets: [UInt32]
    /// The records in `storage` that belong to this batch.
    private let records: Range<Int>
    /// Which of the rare kinds `storage` may contain. Almost every batch therefore need not be searched for them.
    private let flags: UInt8
    /// Stored, so that a search among batches need not load their records.
    public let firstIndex: LogIndex

    private init(storage: [UInt8], offsets: [UInt32], records: Range<Int>, flags: UInt8) {
        self.storage = storage
        self.offsets = offsets
        self.records = records
        self.flags = flags
        firstIndex = Self.id(in: storage, at: offsets[records.lowerBound]).index
    }

    private func slice(_ records: Range<Int>) -> EntryBatch {
        EntryBatch(storage: storage, offsets: offsets, records: records, flags: flags)
    }

    /// The configuration entries in this batch, in order.
    public var configurations: [Entry] {
        guard mayHoldConfigurations else { return [] }
        return (0..<count).map { self[$0] }.filter { $0.kind == .configuration }
    }

    var mayHoldConfigurations: Bool { flags & EntryKind.configuration.flag != 0 }

    var mayHoldBlanks: Bool { flags & EntryKind.blank.flag != 0 }

    /// Whether the batch may hold session entries. If false, it holds none.
    var mayHoldSessions: Bool { flags & EntryKind.session.flag != 0 }

    /// The number of entries; never 0.
    public var count: Int { records.count }
    /// The encoded records.
    public var bytes: ArraySlice<UInt8> {
        storage[Int(offsets[records.lowerBound])..<Int(offsets[records.upperBound])]
    }
    /// Appends the encoded records. For a small batch that is much faster than through a slice.
    package func append(to bytes: inout [UInt8]) {
        let range = Int(offsets[records.lowerBound])..<Int(offsets[records.upperBound])
        storage.withUnsafeBufferPointer { bytes.append(contentsOf: UnsafeBufferPointer(rebasing: $0[range])) }
    }
    public var byteCount: Int { Int(offsets[records.upperBound] - offsets[records.lowerBound]) }
    public var lastIndex: LogIndex { firstIndex.advanced(by: count - 1) }
    public var first: LogID { id(at: 0) }
    public var last: LogID { id(at: count - 1) }

    func id(at position: Int) -> LogID { Self.id(in: storage, at: offsets[records.lowerBound + position]) }

    private static func id(in storage: [UInt8], at offset: UInt32) -> LogID {
        let start = Int(offset)
        return storage.withUnsafeBytes { all in
            LogID(
                term: Term(UInt64(littleEndian: all.loadUnaligned(fromByteOffset: start + 16, as: UInt64.self))),
                index: LogIndex(UInt64(littleEndian: all.loadUnaligned(fromByteOffset: start + 8, as: UInt64.self))))
        }
    }

    /// Returns the entry at a position in the batch.
    public subscript(position: Int) -> Entry {
        Entry(id: id(at: position), kind: kind(at: position), payload: storage[payloadRange(at: position)])
    }

    func payloadRange(at position: Int) -> Range<Int> {
        let record = records.lowerBound + position
        return (Int(offsets[record]) + EntryFormat.headerSize)..<Int(offsets[record + 1])
    }

    /// Returns the kind of the entry at a position in the batch.
    public func kind(at position: Int) -> EntryKind {
        EntryKind(rawValue: storage[Int(offsets[records.lowerBound + position]) + 28]) ?? .blank
    }

    /// Returns the entries from `index` on, or nil if there are none. An `index` before the first entry returns the
    /// whole batch.
    public func suffix(from index: LogIndex) -> EntryBatch? {
        let drop = index.distance(above: firstIndex)
        guard drop < count else { return nil }
        guard drop > 0 else { return self }
        return slice((records.lowerBound + drop)..<records.upperBound)
    }

    /// Returns the entries through `index`, or nil if there are none. An `index` after the last entry returns the whole
    /// batch.
    public func prefix(through index: LogIndex) -> EntryBatch? {
        guard index >= firstIndex else { return nil }
        let keep = min(count, index.distance(above: firstIndex) + 1)
        guard keep < count else { return self }
        return slice(records.lowerBound..<(records.lowerBound + keep))
    }

    /// Returns the longest prefix of at most `maximumBytes`, but always at least one entry.
    public func prefix(maximumBytes: Int) -> EntryBatch {
        let start = Int(offsets[records.lowerBound])
        guard byteCount > maximumBytes else { return self }
        // Binary search for the last record that ends within the limit.
        var low = records.lowerBound + 1
        var high = records.upperBound
        while low < high {
            let middle = (low + high + 1) / 2
            if Int(offsets[middle]) - start <= maximumBytes { low = middle } else { high = middle - 1 }
        }
        return slice(records.lowerBound..<low)
    }

    /// Returns the same entries, but replaces those in `ids` by blank ones. Configuration entries are never replaced.
    ///
    /// Use the result only to apply it: a log keeps what was written.
    ///
    /// - Parameter left: Receives the indexes of the replaced entries.
    func leavingOut(_ ids: Set<LogID>, _ left: inout Set<LogIndex>, replacing: ([UInt8]) -> [UInt8]? = { _ in nil })
        -> EntryBatch
    {
        let here = ids.filter { firstIndex <= $0.index && $0.index <= lastIndex }
        guard !here.isEmpty else { return self }
        var (storage, offsets, flags): ([UInt8], [UInt32], UInt8) = ([], [], 0)
        for position in 0..<count {
            let entry = self[position]
            let isLeft = here.contains(entry.id) && entry.kind != .configuration
            if isLeft { left.insert(entry.id.index) }
            let replacement = isLeft && entry.kind == .command ? replacing(Array(entry.payload)) : nil
            let kind = isLeft && replacement == nil ? EntryKind.blank : entry.kind
            offsets.append(UInt32(storage.count))
            (isLeft ? replacement ?? [] : Array(entry.payload)).withUnsafeBytes {
                EntryFormat.append(to: &storage, group: 0, kind: kind, id: entry.id, payload: $0)
            }
            flags |= kind.flag
        }
        offsets.append(UInt32(storage.count))
        return EntryBatch(storage: storage, offsets: offsets, records: 0..<count, flags: flags)
    }

    /// Returns blank entries with the same ids. Only configurations keep their content. This is what a witness stores.
    var withoutCommands: EntryBatch {
        var (storage, offsets, flags): ([UInt8], [UInt32], UInt8) = ([], [], 0)
        storage.reserveCapacity(count * EntryFormat.headerSize)
        for position in 0..<count {
            let entry = self[position]
            let isKept = entry.kind == .configuration
            let kind = isKept ? entry.kind : .blank
            offsets.append(UInt32(storage.count))
            (isKept ? entry.payload : []).withUnsafeBytes {
                EntryFormat.append(to: &storage, group: 0, kind: kind, id: entry.id, payload: $0)
            }
            flags |= kind.flag
        }
        offsets.append(UInt32(storage.count))
        return EntryBatch(storage: storage, offsets: offsets, records: 0..<count, flags: flags)
    }

    /// Creates a batch from bytes that came from the network or the disk.
    ///
    /// - Throws: ``MalformedRecords`` unless `bytes` is one or more whole records of `group`, each with a correct
    ///   checksum, a known kind and version, an index above 0 that is one above the previous one, and a term that does
    ///   not decrease.
    public init(parsing bytes: [UInt8], group: UInt32 = 0) throws(MalformedRecords) {
        try self.init(parsing: bytes, from: 0, group: group)
    }

    /// Like ``init(parsing:group:)``, for the records at the end of a message. The batch keeps the whole message, and
    /// copies nothing.
    package init(parsing bytes: [UInt8], from start: Int, group: UInt32 = 0) throws(MalformedRecords) {
        var offsets: [UInt32] = []
        var offset = start
        var previous: LogID?
        var flags: UInt8 = 0
        var failure: MalformedRecords?
        guard bytes.count <= Int(UInt32.max) else {
            throw MalformedRecords(offset: 0, reason: "\(bytes.count) bytes are more than a batch can hold")
        }
        offsets.reserveCapacity(2)
        bytes.withUnsafeBytes { all in
            while offset < all.count {
                switch EntryBatch.check(all, at: offset, group: group, after: previous) {
                case .success(let record):
                    offsets.append(UInt32(offset))
                    flags |= record.flag
                    offset = record.end
                    previous = record.id
                case .failure(let error):
                    failure = error
                    return
                }
            }
        }
        if let failure { throw MalformedRecords(offset: failure.offset - start, reason: failure.reason) }
        guard !offsets.isEmpty else { throw MalformedRecords(offset: 0, reason: "no record") }
        offsets.append(UInt32(offset))
        self.init(
            storage: bytes, offsets: offsets, records: 0..<(offsets.count - 1), flags: flags)
    }

    private static func check(
        _ all: UnsafeRawBufferPointer, at offset: Int, group: UInt32, after previous: LogID?
    ) -> Result<(id: LogID, end: Int, flag: UInt8), MalformedRecords> {
        func bad(_ reason: String) -> Result<(id: LogID, end: Int, flag: UInt8), MalformedRecords> {
            .failure(MalformedRecords(offset: offset, reason: reason))
        }
        func word32(_ at: Int) -> UInt32 {
            UInt32(littleEndian: all.loadUnaligned(fromByteOffset: offset + at, as: UInt32.self))
        }
        func word64(_ at: Int) -> UInt64 {
            UInt64(littleEndian: all.loadUnaligned(fromByteOffset: offset + at, as: UInt64.self))
        }
        let left = all.count - offset
        guard left >= EntryFormat.headerSize else { return bad("\(left) bytes are left, fewer than a record header") }
        let length = Int(word32(4))
        guard length <= left - EntryFormat.headerSize else {
            return bad("payload of \(length) bytes, but only \(left - EntryFormat.headerSize) are left")
        }
        let end = offset + EntryFormat.headerSize + length
        let body = UnsafeRawBufferPointer(rebasing: all[(offset + 4)..<end])
        let crc = raft_crc32c(0, body.baseAddress, body.count)
        guard crc == word32(0) else {
            return bad("checksum \(String(word32(0), radix: 16)) does not match \(String(crc, radix: 16))")
        }
        guard all[offset + 29] == EntryFormat.version else { return bad("record version \(all[offset + 29])") }
        guard let kind = EntryKind(rawValue: all[offset + 28]) else { return bad("entry kind \(all[offset + 28])") }
        guard kind != .sessionCommand || length >= SessionRequest.headerSize else {
            return bad("session command of \(length) bytes, fewer than its header")
        }
        guard word32(24) == group else { return bad("group \(word32(24)), expected \(group)") }
        let id = LogID(term: Term(word64(16)), index: LogIndex(word64(8)))
        guard id.index > 0, id.index.rawValue < .max else { return bad("index \(id.index)") }
        if let previous {
            guard id.index == previous.index.next else { return bad("index \(id.index) after \(previous.index)") }
            guard id.term >= previous.term else { return bad("term \(id.term) after \(previous.term)") }
        }
        return .success((id, end, kind.flag))
    }

    /// Builds a batch from entries of one term.
    public struct Builder: ~Copyable {
        private var storage: [UInt8] = []
        private var offsets: [UInt32] = []
        /// The term of every entry.
        public let term: Term
        /// The Raft group of the entries; 0 if there is only one group.
        public let group: UInt32
        private var nextIndex: LogIndex
        private var flags: UInt8 = 0

        /// Begins a batch at the index `first`, and reserves memory for `count` entries of `bytes` bytes in all.
        public init(first: LogIndex, term: Term, group: UInt32 = 0, reservingBytes bytes: Int = 0, count: Int = 0) {
            nextIndex = first
            self.term = term
            self.group = group
            // The sizes are only hints, and an allocation that fails would end the process.
            storage.reserveCapacity(min(max(bytes, 0), 1 << 28))
            offsets.reserveCapacity(min(max(count, 0), 1 << 20) + 1)
        }

        /// The number of entries added so far.
        public var count: Int { offsets.count }
        /// The size of the added records, in bytes.
        public var byteCount: Int { storage.count }

        /// Appends an entry and returns its index.
        @discardableResult
        public mutating func append(_ kind: EntryKind, _ payload: [UInt8]) -> LogIndex {
            payload.withUnsafeBytes { append(kind, bytes: $0) }
        }

        mutating func append(_ kind: EntryKind, bytes payload: UnsafeRawBufferPointer) -> LogIndex {
            let index = nextIndex
            offsets.append(UInt32(storage.count))
            EntryFormat.append(
                to: &storage, group: group, kind: kind, id: LogID(term: term, index: index), payload: payload)
            flags |= kind.flag
            nextIndex = index.next
            return index
        }

        /// Returns the batch, or nil if no entry was added.
        public consuming func finish() -> EntryBatch? {
            guard !offsets.isEmpty else { return nil }
            offsets.append(UInt32(storage.count))
            return EntryBatch(
                storage: storage, offsets: offsets, records: 0..<(offsets.count - 1), flags: flags)
        }
    }
}

extension EntryBatch: Equatable {
    public static func == (a: EntryBatch, b: EntryBatch) -> Bool { a.bytes == b.bytes }
}

/// An entry, as read from a batch.
public struct Entry: Hashable, Sendable {
    public let id: LogID
    public let kind: EntryKind
    public let payload: ArraySlice<UInt8>
}
