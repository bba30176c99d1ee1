package import Raft

/// The state of a key that a change has replaced or deleted.
///
/// Changes and previous entries are separate, because most readers of the history need only the changes, and because
/// the encoding of a change is a part of released formats.
///
///     u64 revision and u32 ordinal of the change · u64 revision · u64 created revision · u64 version · u64 lease ·
///     u32 key length · u32 value length · key · value
///
/// Numbers are little-endian. A change that creates a key has no previous entry.
package struct PreviousEntry: Hashable, Sendable {
    /// The position of the change.
    package var position: ChangePosition
    /// The key as it was before the change.
    package var entry: KeyValue
    package init(position: ChangePosition, entry: KeyValue) {
        self.position = position
        self.entry = entry
    }

    // The encoding, in the state and between server and client. Numbers are little-endian.
    //
    //   u64 revision and u32 ordinal of the change · u64 revision · u64 created · u64 version · u64 lease (0: none)
    //   · u32 size of the key · u32 size of the value · key · value

    /// The encoded size without the key and the value.
    package static let headSize = 52

    /// Appends the encoded entry to `bytes`.
    package func encode(into bytes: inout [UInt8]) {
        let head = (entry.revision, entry.created, entry.version, entry.lease ?? 0)
        entry.key.withUnsafeBytes { key in
            entry.value.withUnsafeBytes { Self.encode(position, key, head, $0, into: &bytes) }
        }
    }

    /// Encodes an entry from its parts, without copying the value twice.
    package static func encode(
        _ position: ChangePosition, _ key: UnsafeRawBufferPointer,
        _ head: (revision: UInt64, created: UInt64, version: UInt64, lease: UInt64), _ value: UnsafeRawBufferPointer,
        into bytes: inout [UInt8]
    ) {
        // Append all numbers at once, for speed: this runs for nearly every put on every node.
        withUnsafeTemporaryAllocation(byteCount: headSize, alignment: 8) { room in
            var next = room.baseAddress!
            func put<Number: FixedWidthInteger>(_ number: Number) {
                next.storeBytes(of: number.littleEndian, as: Number.self)
                next += MemoryLayout<Number>.size
            }
            put(position.revision)
            put(position.ordinal)
            put(head.revision)
            put(head.created)
            put(head.version)
            put(head.lease)
            put(UInt32(key.count))
            put(UInt32(value.count))
            bytes.append(contentsOf: room)
        }
        bytes.append(contentsOf: key)
        bytes.append(contentsOf: value)
    }

    /// Decodes all entries in `bytes`.
    ///
    /// - Throws: ``RaftError/Code/corrupt`` if the bytes are not a sequence of entries.
    package static func all(decoding bytes: ArraySlice<UInt8>) throws(RaftError) -> [PreviousEntry] {
        var rest = ByteReader(bytes, of: "previous entries")
        var entries: [PreviousEntry] = []
        while !rest.rest.isEmpty {
            let revision = try rest.take(UInt64.self)
            let position = ChangePosition(revision: revision, ordinal: try rest.take(UInt32.self))
            let (modified, created) = (try rest.take(UInt64.self), try rest.take(UInt64.self))
            let (version, lease) = (try rest.take(UInt64.self), try rest.take(UInt64.self))
            let (keyCount, valueCount) = (Int(try rest.take(UInt32.self)), Int(try rest.take(UInt32.self)))
            let key = Array(try rest.take(count: keyCount))
            entries.append(
                PreviousEntry(
                    position: position,
                    entry: KeyValue(
                        key: key, value: Array(try rest.take(count: valueCount)), revision: modified, created: created,
                        version: version, lease: lease == 0 ? nil : lease)))
        }
        return entries
    }
}
