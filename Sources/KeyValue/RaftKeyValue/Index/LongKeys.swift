internal import CLMDB

/// Finds the places of long keys: those with more bytes than a key of LMDB can have.
///
/// The first 511 bytes of a long key, its prefix, have a number. If the rest fits behind that number, the two are the
/// key's *place*. Otherwise the number and the next 503 bytes are a *link*, which has a number again, and so on. So the
/// keys form a tree in which the children of each number are in order, and ``KeyCursor`` walks it.
///
/// A prefix or link loses its number with its last key. The numbers differ between members, so nothing that leaves this
/// member may contain them.
struct LongKeys {
    let transaction: Transaction

    static let prefixBytes = KeyValueLimits.maximumKeyBytes
    static let numberBytes = 8

    static func isLong(_ key: [UInt8]) -> Bool { key.count > prefixBytes }

    private var names: Table { transaction.table(transaction.databases.longNames) }

    private func numbers(isLink: Bool) -> Table {
        transaction.table(isLink ? transaction.databases.longLinks : transaction.databases.longPrefixes)
    }

    /// Returns the place of a long key; nil if no key has the parts before its last one.
    func place(of key: [UInt8]) throws -> [UInt8]? { try place(of: key) { _, _ in nil } }

    /// Returns the place of a long key that is about to be written.
    func makePlace(for key: [UInt8]) throws -> [UInt8] {
        let place = try place(of: key) { name, isLink in
            let last = try names.withCursor { try $0.move(MDB_LAST)?.key.loadUnaligned(as: UInt64.self) }
            let number = (UInt64(bigEndian: last ?? 0) + 1).bigEndianBytes
            try numbers(isLink: isLink).put(name, number)
            // One more byte marks a link.
            try names.put(number, isLink ? name + [0] : name)
            return number
        }
        return place ?? key
    }

    /// - Parameter add: returns a number for a prefix or link that has none.
    private func place(of key: [UInt8], _ add: ([UInt8], _ isLink: Bool) throws -> [UInt8]?) throws -> [UInt8]? {
        var (number, rest) = ([UInt8](), key[...])
        while number.count + rest.count > Self.prefixBytes {
            let (name, isLink) = (number + rest.prefix(Self.prefixBytes - number.count), !number.isEmpty)
            rest = rest.dropFirst(Self.prefixBytes - number.count)
            guard let next = try numbers(isLink: isLink).get(name).map({ Array($0) }) ?? add(name, isLink) else {
                return nil
            }
            number = next
        }
        return number + rest
    }

    /// Returns the key that is stored at a place.
    func key(at place: [UInt8]) throws -> [UInt8] {
        var key = place
        while key.count <= KeyValueLimits.maximumLongKeyBytes + Self.numberBytes {
            let (name, isLink) = try name(of: key)
            key.replaceSubrange(..<Self.numberBytes, with: name)
            guard isLink else { return key }
        }
        throw transaction.source.alarm.raise("the links of a long key do not end")
    }

    /// Returns the prefix or link that has the number at the beginning of `place`.
    private func name(of place: [UInt8]) throws -> (name: [UInt8], isLink: Bool) {
        guard place.count >= Self.numberBytes, let name = try names.get(Array(place.prefix(Self.numberBytes))) else {
            throw transaction.source.alarm.raise("the prefix of a long key is missing")
        }
        return (Array(name.prefix(Self.prefixBytes)), name.count > Self.prefixBytes)
    }

    /// Removes the numbers that no key needs any more. Called after a key was deleted.
    func release(_ place: [UInt8]) throws {
        let number = Array(place.prefix(Self.numberBytes))
        let isUsed = try [transaction.databases.longValues, transaction.databases.longLinks].contains { database in
            try transaction.table(database).withCursor { try $0.seek(number)?.key.starts(with: number) ?? false }
        }
        guard !isUsed else { return }
        let (name, isLink) = try name(of: number)
        try numbers(isLink: isLink).delete(name)
        try names.delete(number)
        if isLink { try release(name) }
    }
}
