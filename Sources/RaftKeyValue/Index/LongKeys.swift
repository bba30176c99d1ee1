internal import CLMDB

/// Finds the places of long keys: those with more bytes than a key of LMDB can have.
///
/// The first 511 bytes of a long key, its prefix, have a number. The key is stored under its *place*, which is this
/// number followed by the rest of the key. So long keys with the same prefix are in order, and ``KeyCursor`` only has to
/// insert them after the shorter keys up to their prefix.
///
/// A prefix loses its number with its last key. The numbers differ between members, so nothing that leaves this member
/// may contain them.
struct LongKeys {
    let transaction: Transaction

    static let prefixBytes = KeyValueLimits.maximumKeyBytes
    static let numberBytes = 8

    static func isLong(_ key: [UInt8]) -> Bool { key.count > prefixBytes }

    private var numbers: Table { transaction.table(transaction.databases.longPrefixes) }
    private var names: Table { transaction.table(transaction.databases.longNames) }

    /// Returns the place of a long key; nil if there is no long key with its prefix.
    func place(of key: [UInt8]) throws -> [UInt8]? {
        try numbers.get(Array(key.prefix(Self.prefixBytes))).map { Array($0) + key.dropFirst(Self.prefixBytes) }
    }

    /// Returns the place of a long key that is about to be written.
    func makePlace(for key: [UInt8]) throws -> [UInt8] {
        if let place = try place(of: key) { return place }
        let last = try names.withCursor { try $0.move(MDB_LAST)?.key.loadUnaligned(as: UInt64.self) }
        let number = (UInt64(bigEndian: last ?? 0) + 1).bigEndianBytes
        let prefix = Array(key.prefix(Self.prefixBytes))
        try numbers.put(prefix, number)
        try names.put(number, prefix)
        return number + key.dropFirst(Self.prefixBytes)
    }

    /// Returns the key that is stored at a place.
    func key(at place: [UInt8]) throws -> [UInt8] {
        guard place.count >= Self.numberBytes, let prefix = try names.get(Array(place.prefix(Self.numberBytes))) else {
            throw transaction.source.alarm.raise("the prefix of a long key is missing")
        }
        return Array(prefix) + place.dropFirst(Self.numberBytes)
    }

    /// Removes the number of a prefix if there is no key with it any more. Called after a key was deleted.
    func release(_ place: [UInt8]) throws {
        let number = Array(place.prefix(Self.numberBytes))
        let isUsed = try transaction.table(transaction.databases.longValues).withCursor {
            try $0.seek(number)?.key.starts(with: number) ?? false
        }
        guard !isUsed else { return }
        try numbers.delete(try key(at: number))
        try names.delete(number)
    }
}
