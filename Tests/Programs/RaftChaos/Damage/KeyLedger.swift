internal import Raft

/// What the keys of a run must hold. Each has one writer, and its value follows from its number and version. Pure.
struct KeyLedger {
    static let prefix = "open/"
    static let keyCount = 2000
    /// The version at which every tenth key is deleted for good.
    static let deletedVersion: UInt64 = 3

    /// For each key, the newest version that was acknowledged or read, and the newest that was sent.
    private(set) var known = [UInt64](repeating: 1, count: keyCount)
    private var sent = [UInt64](repeating: 1, count: keyCount)

    static func key(_ number: Int) -> [UInt8] { Array("\(prefix)\(10_000 + number)".utf8) }

    static func number(of key: [UInt8]) -> Int? {
        guard let number = Int(String(decoding: key.suffix(5), as: UTF8.self)).map({ $0 - 10_000 }),
            (0..<keyCount).contains(number), key == Self.key(number)
        else { return nil }
        return number
    }

    /// Nil if the key is deleted at that version.
    static func value(_ number: Int, _ version: UInt64) -> [UInt8]? {
        if number % 10 == 9, version >= deletedVersion { return nil }
        var random = RandomSource(seed: version << 16 | UInt64(number))
        var value = Array("\(number):\(version):".utf8)
        for _ in 0..<random.next() % (random.next() % 8 == 0 ? 4000 : 40) { value.put(random.next()) }
        return value
    }

    mutating func send(_ number: Int, _ version: UInt64) { sent[number] = version }
    mutating func learn(_ number: Int, _ version: UInt64) { known[number] = max(known[number], version) }

    /// Returns the version that an answer shows.
    ///
    /// - Parameters:
    ///   - found: nil if the answer lacks the key.
    ///   - least: the oldest version that it may show.
    func judge(_ number: Int, found: (version: UInt64, value: [UInt8])?, least: UInt64, by source: String)
        throws(ChaosFailure) -> UInt64
    {
        let version = found?.version ?? Self.deletedVersion
        guard version <= sent[number], found?.value == Self.value(number, version) else {
            throw ChaosFailure(
                "\(source) shows key \(number) \(found == nil ? "as absent" : "with a value that nobody wrote")")
        }
        guard version >= least else {
            throw ChaosFailure("\(source) shows version \(version) of key \(number), after version \(least)")
        }
        return version
    }
}
