package import Raft

/// One change to one key.
public struct KeyChange: Hashable, Sendable {
    /// The revision of the command that made it.
    public var revision: UInt64
    /// The number of the change within its revision, from 0 on. A transaction can make several changes.
    public var ordinal: UInt32
    public var key: [UInt8]
    /// The new state of the key; nil if it was deleted.
    public var entry: KeyValue?
    /// The state of the key before the change, if the reader of the history asked for it; nil if the key was absent.
    public var previous: KeyValue?

    package init(revision: UInt64, ordinal: UInt32, key: [UInt8], entry: KeyValue?) {
        self.revision = revision
        self.ordinal = ordinal
        self.key = key
        self.entry = entry
    }

    /// The position directly after this change.
    public var position: ChangePosition { ChangePosition(revision: revision, ordinal: ordinal) }
}

extension KeyChange: CustomReflectable {
    /// The properties as text shows them. ``previous`` is shown only if it is set, so that the text of other changes is
    /// the same in every version: tests compare checksums of it.
    public var customMirror: Mirror {
        var children: [Mirror.Child] = [
            ("revision", revision), ("ordinal", ordinal), ("key", key), ("entry", entry as Any),
        ]
        if let previous { children.append(("previous", previous)) }
        return Mirror(self, children: children, displayStyle: .struct)
    }
}

/// A position in the order of all changes: after one change, or after all changes of a revision.
public struct ChangePosition: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The revision. All changes of lower revisions are before this position.
    public var revision: UInt64
    /// The last change of that revision that is before this position; `UInt32.max` if all of them are.
    public var ordinal: UInt32

    /// Without an `ordinal`, this is the position after all changes of the revision.
    public init(revision: UInt64, ordinal: UInt32 = .max) {
        self.revision = revision
        self.ordinal = ordinal
    }

    /// Creates the position before the first change of `revision`.
    public init(before revision: UInt64) { self.init(revision: revision == 0 ? 0 : revision - 1) }

    public static func < (a: ChangePosition, b: ChangePosition) -> Bool {
        (a.revision, a.ordinal) < (b.revision, b.ordinal)
    }

    public var description: String { ordinal == .max ? "\(revision)" : "\(revision).\(ordinal)" }
}

// The encoding of a change in the history, in snapshots, and between server and client. Numbers are little-endian;
// bytes are preceded by their count (u32).
//
//   u64 revision · u32 ordinal · bytes key · u8 kind: 0 removed
//                                                     1 set: bytes value · u64 created · u64 version · u64 lease (0:
//                                                     none)

extension KeyChange {
    /// Appends the encoded change to `bytes`.
    package func encode(into bytes: inout [UInt8]) {
        Self.encode(
            position, key, entry.map { ($0.value, $0.created, $0.version, $0.lease ?? 0) }, into: &bytes)
    }

    /// The size of the encoded change, with or without the encoded state that it has replaced.
    package func encodedBytes(includingPrevious: Bool) -> Int {
        let replaced = includingPrevious ? previous.map { PreviousEntry.headSize + key.count + $0.value.count } : nil
        return 17 + key.count + (entry.map { 28 + $0.value.count } ?? 0) + (replaced ?? 0)
    }

    /// Encodes a change from its parts, without creating a ``KeyChange``.
    ///
    /// - Parameter set: the new state of the key, with lease 0 for none; nil if it was deleted.
    package static func encode(
        _ position: ChangePosition, _ key: [UInt8],
        _ set: (value: [UInt8], created: UInt64, version: UInt64, lease: UInt64)?, into bytes: inout [UInt8]
    ) {
        key.withUnsafeBytes { key in
            guard let set else { return encode(position, key, nil, into: &bytes) }
            set.value.withUnsafeBytes { encode(position, key, ($0, set.created, set.version, set.lease), into: &bytes) }
        }
    }

    package static func encode(
        _ position: ChangePosition, _ key: UnsafeRawBufferPointer,
        _ set: (value: UnsafeRawBufferPointer, created: UInt64, version: UInt64, lease: UInt64)?,
        into bytes: inout [UInt8]
    ) {
        // Append everything at once, for speed: this runs for every put on every node.
        let byteCount = 17 + key.count + (set.map { 28 + $0.value.count } ?? 0)
        withUnsafeTemporaryAllocation(byteCount: byteCount, alignment: 1) { room in
            var next = room.baseAddress!
            func put<Number: FixedWidthInteger>(_ number: Number) {
                next.storeBytes(of: number.littleEndian, as: Number.self)
                next += MemoryLayout<Number>.size
            }
            func put(counted bytes: UnsafeRawBufferPointer) {
                put(UInt32(bytes.count))
                if let start = bytes.baseAddress { next.copyMemory(from: start, byteCount: bytes.count) }
                next += bytes.count
            }
            put(position.revision)
            put(position.ordinal)
            put(counted: key)
            put(UInt8(set == nil ? 0 : 1))
            if let set {
                put(counted: set.value)
                put(set.created)
                put(set.version)
                put(set.lease)
            }
            bytes.append(
                contentsOf: UnsafeBufferPointer(
                    start: room.baseAddress!.assumingMemoryBound(to: UInt8.self), count: byteCount))
        }
    }

    /// Decodes and removes the first change. `change` is nil if it is not after `position` or not in `range`.
    ///
    /// - Throws: ``RaftError/Code/corrupt`` if the bytes do not begin with a change.
    package static func take(
        _ rest: inout ByteReader, after position: ChangePosition, in range: KeyRange
    ) throws(RaftError) -> (change: KeyChange?, position: ChangePosition) {
        let fields = try Fields(&rest)
        let here = fields.position
        guard here > position, range.contains(fields.key) else { return (nil, here) }
        let key = Array(fields.key)
        let entry = fields.set.map {
            KeyValue(
                key: key, value: Array($0.value), revision: here.revision, created: $0.created, version: $0.version,
                lease: $0.lease == 0 ? nil : $0.lease)
        }
        return (KeyChange(revision: here.revision, ordinal: here.ordinal, key: key, entry: entry), here)
    }

    /// The fields of an encoded change, as slices of its bytes.
    private struct Fields {
        let position: ChangePosition
        let key: ArraySlice<UInt8>
        /// The new state of the key; nil if it was deleted.
        let set: (value: ArraySlice<UInt8>, created: UInt64, version: UInt64, lease: UInt64)?

        init(_ rest: inout ByteReader) throws(RaftError) {
            let revision = try rest.take(UInt64.self)
            position = ChangePosition(revision: revision, ordinal: try rest.take(UInt32.self))
            key = try rest.take(count: Int(try rest.take(UInt32.self)))
            guard try rest.takeFlag() else {
                set = nil
                return
            }
            let value = try rest.take(count: Int(try rest.take(UInt32.self)))
            let (created, version) = (try rest.take(UInt64.self), try rest.take(UInt64.self))
            set = (value, created, version, try rest.take(UInt64.self))
        }
    }

    /// Decodes all changes in `bytes`.
    ///
    /// - Throws: ``RaftError/Code/corrupt`` if the bytes are not a sequence of changes.
    package static func all(decoding bytes: ArraySlice<UInt8>) throws(RaftError) -> [KeyChange] {
        var rest = ByteReader(bytes, of: "changes")
        var changes: [KeyChange] = []
        while !rest.rest.isEmpty {
            if let change = try take(&rest, after: ChangePosition(revision: 0, ordinal: 0), in: KeyRange()).change {
                changes.append(change)
            }
        }
        return changes
    }
}

/// A part of the history: some changes, in order.
public struct ChangePage: Hashable, Sendable {
    public var changes: [KeyChange]
    /// The end of the page. All requested changes up to this position are in the page.
    public var position: ChangePosition
    /// Whether the page reaches the end of the history.
    public var isComplete: Bool
    package init(changes: [KeyChange], position: ChangePosition, isComplete: Bool) {
        self.changes = changes
        self.position = position
        self.isComplete = isComplete
    }
}
