/// Where a record or a row is in the ``RecordFiles``, as the index stores it.
struct Location: Equatable, CustomStringConvertible {
    static let size = 16

    var file: UInt32
    var offset: UInt32
    var count: UInt32
    /// The CRC-32C of a row, or ``StoredValue/checksum`` for the record of a key.
    var checksum: UInt32

    var description: String { "offset \(offset) of \(RecordFiles.name(of: file))" }

    func withBytes<Result>(_ body: (Bytes) throws -> Result) rethrows -> Result {
        try withUnsafeBytes(
            of: (file.littleEndian, offset.littleEndian, count.littleEndian, checksum.littleEndian), body)
    }
}

extension Location {
    /// - Parameter bytes: a verified value of the index.
    init(_ bytes: Bytes) {
        self.init(
            file: bytes.number(at: 0), offset: bytes.number(at: 4), count: bytes.number(at: 8),
            checksum: bytes.number(at: 12))
    }
}

/// An encoded ``RaftKeyValueModel/KeyChange``, read in place.
struct ChangeRecord {
    let key: Bytes
    /// The new state of the key; nil if it was deleted.
    let stored: StoredValue?
    let byteCount: Int

    /// The size of a record that sets a key, without key and value.
    static let overhead = 45

    /// Reads the first record; nil if the bytes do not begin with one.
    init?(_ bytes: Bytes) {
        guard bytes.count >= 17 else { return nil }
        let keyEnd = 16 + Int(bytes.number(at: 12, as: UInt32.self))
        guard keyEnd < bytes.count else { return nil }
        key = Bytes(rebasing: bytes[16..<keyEnd])
        guard bytes[keyEnd] != 0 else {
            (stored, byteCount) = (nil, keyEnd + 1)
            return
        }
        guard keyEnd + 5 <= bytes.count else { return nil }
        let end = keyEnd + 5 + Int(bytes.number(at: keyEnd + 1, as: UInt32.self))
        guard end + 24 <= bytes.count else { return nil }
        let head = KeyHead(
            revision: bytes.number(at: 0), created: bytes.number(at: end), version: bytes.number(at: end + 8),
            lease: bytes.number(at: end + 16))
        stored = StoredValue(head: head, value: Bytes(rebasing: bytes[keyEnd + 5..<end]))
        byteCount = end + 24
    }
}
