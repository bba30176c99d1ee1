/// A key with the location of its record, as ``RecentLocations`` and the ``LocationJournal`` hold it.
///
/// The encoding is the size of the key in two bytes, little-endian, then the key, and then the location.
struct KeyLocation {
    let key: Bytes
    let location: Location

    private static let sizeBytes = 2

    var byteCount: Int { Self.sizeBytes + key.count + Location.size }

    @inline(__always)
    func withBytes(_ body: (Bytes) -> Void) {
        let maximumBytes = Self.sizeBytes + LongKeys.prefixBytes + Location.size
        withUnsafeTemporaryAllocation(byteCount: maximumBytes, alignment: 2) { room in
            room.storeBytes(of: UInt16(key.count).littleEndian, as: UInt16.self)
            let rest = room.dropFirst(Self.sizeBytes)
            UnsafeMutableRawBufferPointer(rebasing: rest).copyMemory(from: key)
            location.withBytes {
                UnsafeMutableRawBufferPointer(rebasing: rest.dropFirst(key.count)).copyMemory(from: $0)
            }
            body(Bytes(rebasing: room.prefix(byteCount)))
        }
    }

    /// Reads encoded entries in place. It ends before one that is incomplete.
    struct Reader: Sequence, IteratorProtocol {
        private let bytes: Bytes
        /// The end of the entry that was read last.
        private(set) var offset = 0

        init(_ bytes: Bytes) { self.bytes = bytes }

        @inline(__always)
        mutating func next() -> KeyLocation? {
            let keyStart = offset + sizeBytes
            guard keyStart <= bytes.count else { return nil }
            let keyEnd = keyStart + Int(bytes.number(at: offset, as: UInt16.self))
            guard keyEnd + Location.size <= bytes.count else { return nil }
            offset = keyEnd + Location.size
            return KeyLocation(
                key: Bytes(rebasing: bytes[keyStart..<keyEnd]),
                location: Location(Bytes(rebasing: bytes[keyEnd..<offset])))
        }
    }
}
