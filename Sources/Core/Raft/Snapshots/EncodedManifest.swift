/// The bytes of a ``SnapshotManifest``, which a later release may have written. This is enough to copy a snapshot and to
/// verify the copy.
///
/// Invariant: every version of the manifest begins with the fields of version 1, up to the checksum of the state.
package struct EncodedManifest: Hashable, Sendable {
    package let bytes: [UInt8]
    package let id: SnapshotID
    package let last: LogID
    package let byteCount: UInt64
    package let checksum: UInt32

    package init(_ manifest: SnapshotManifest) {
        bytes = manifest.encoded
        id = manifest.id
        last = manifest.last
        byteCount = manifest.byteCount
        checksum = manifest.checksum
    }

    /// - Throws: ``RaftError/Code/corrupt`` if the bytes are too few for a manifest of any version.
    package init(bytes: [UInt8]) throws(RaftError) {
        guard bytes.count >= 70 else { throw RaftError(.corrupt, "snapshot manifest: ends after \(bytes.count) bytes") }
        func field<Value: FixedWidthInteger>(at offset: Int) -> Value {
            bytes.withUnsafeBytes { Value(littleEndian: $0.loadUnaligned(fromByteOffset: offset, as: Value.self)) }
        }
        self.bytes = bytes
        id = SnapshotID(builder: Incarnation(rawValue: field(at: 1)), number: field(at: 9))
        last = LogID(term: Term(field(at: 17) as UInt64), index: LogIndex(field(at: 25) as UInt64))
        byteCount = field(at: 58)
        checksum = field(at: 66)
    }

    /// - Throws: ``RaftError/Code/corrupt`` unless the snapshot has this many bytes with this checksum.
    package func check(byteCount: UInt64, checksum: UInt32) throws(RaftError) {
        guard byteCount == self.byteCount, checksum == self.checksum else {
            throw RaftError(
                .corrupt,
                "snapshot \(id): found \(byteCount) bytes with checksum \(String(checksum, radix: 16)), expected \(self.byteCount) with checksum \(String(self.checksum, radix: 16))"
            )
        }
    }
}
