internal import Raft
internal import RaftKeyValueModel

/// The single values of the state. They are stored with every transaction.
final class StateHead {
    /// The last applied log entry; nil if none was ever applied.
    var applied: LogID?
    /// The last revision whose history is deleted; 0 if the history is complete.
    var compacted: UInt64 = 0
    /// The first revision whose state can be read, if it is not compacted. It is later than the last compaction only if an
    /// older version has written the snapshot from which the state was restored.
    var remembered: UInt64 = 0
    // Exclusivity is unchecked: only the thread that writes the state uses this.
    @exclusivity(unchecked) var sum = StateSum()
    /// The size of the rows of the history.
    var historyBytes = 0
    /// The lowest quota that a member has announced; nil if there is none.
    var quota: Int?
    /// The least room for history that a member has announced; 0 if none has.
    var historyLimit = 0
    var window = HistoryWindow()

    /// The revision of the last change of a key, if it is in the history.
    var lastChange: UInt64 = 0
    /// The difference between the revision of an entry and its index; see ``StoreCommand/raiseRevision(_:)``.
    var offset: UInt64 = 0
    /// The revision at which a client last compacted the history in a ``StoreCommand/request(_:_:)``; 0 if none has.
    var clientCompaction: UInt64 = 0
    /// The rules are stored only when they change, under ``rulesKey``.
    var policy = AccessPolicy() { didSet { needsCallers = policy.rules.appliesToAnybody } }
    /// Whether a command must name its caller, because the rules apply to somebody.
    private(set) var needsCallers = false
    /// Nil without users. It is not stored, and ``load(_:)`` leaves it as it is.
    @exclusivity(unchecked) var ledger: UserLedger?

    private static let key = Array("head".utf8)
    static let rulesKey = Array("rules".utf8)

    /// Takes the values that a transaction has stored.
    func load(_ transaction: Transaction) throws {
        let bytes = try transaction.table(transaction.databases.meta).get(Self.key)
        func number(_ place: Int) -> UInt64 { bytes?.number(at: 8 * place) ?? 0 }
        applied = number(1) == 0 ? nil : LogID(term: Term(number(0)), index: LogIndex(number(1)))
        compacted = number(2)
        remembered = number(3)
        sum = StateSum(hash: number(4), byteCount: Int(number(5)))
        historyBytes = Int(number(6))
        quota = number(7) == 0 ? nil : Int(number(7))
        (lastChange, offset, clientCompaction) = (number(8), number(9), number(10))
        if bytes?.count ?? .max >= 8 * 15 {
            (sum.indexBytes, historyLimit) = (Int(number(11)), Int(number(12)))
            window = HistoryWindow(start: number(13), byteCount: Int(number(14)))
        } else {
            // Release 0.3.0 has written this state.
            (historyLimit, window) = (0, HistoryWindow())
            let cursor = try KeyCursor(transaction)
            while let key = cursor.current?.key {
                sum.indexBytes += StateSum.indexBytes(ofKey: key.count)
                try cursor.next()
            }
        }
        let rules = try transaction.table(transaction.databases.meta).get(Self.rulesKey).map { Array($0) } ?? []
        if rules != policy.bytes {
            policy = AccessPolicy(rules.isEmpty ? AccessRules() : try AccessRules(decoding: rules[...]))
        }
    }

    func store(_ transaction: Transaction) throws {
        let numbers: [UInt64] = [
            applied?.term.rawValue ?? 0, applied?.index.rawValue ?? 0, compacted, remembered, sum.hash,
            UInt64(sum.byteCount), UInt64(historyBytes), UInt64(quota ?? 0), lastChange, offset, clientCompaction,
            UInt64(sum.indexBytes), UInt64(historyLimit), window.start, UInt64(window.byteCount),
        ]
        try Self.key.withUnsafeBytes { key in
            try transaction.table(transaction.databases.meta).put(key) { for number in numbers { $0.put(number) } }
        }
    }

    /// What members compare. Released versions compute the same number for every state that they can have.
    var digest: UInt64 {
        sum.hash &+ StateSum.mixed(compacted) &+ offset &+ UInt64(policy.checksum) &+ UInt64(window.byteCount)
    }

    /// The revision of the last applied entry.
    var current: UInt64 { applied.map { $0.index.rawValue + offset } ?? 0 }

    /// See ``StateReader/changeRevision``.
    func changeRevision(at current: UInt64) -> UInt64 {
        min(max(lastChange, compacted + 1, remembered), max(current, 1))
    }

    /// The size that counts for the quota.
    var usedBytes: Int { historyLimit > 0 ? sum.byteCount + sum.indexBytes : sum.byteCount }

    /// Whether writes are refused, unless they shrink the state.
    ///
    /// All members must refuse the same writes, so this depends on no size of a file. A command is judged by the state
    /// before it. The alarm `NOSPACE` therefore follows from the size, and is not stored.
    var isFull: Bool { quota.map { usedBytes >= $0 } ?? false }
}

/// Sums over all keys, leases and quotas. They do not depend on how the state came about, so all members have the same.
struct StateSum: Equatable {
    /// The sum of the hashes. A write needs only those of the old and of the new value.
    var hash: UInt64 = 0
    /// The size of the keys and values, with their overhead.
    var byteCount = 0
    /// What the keys take in the index beyond that overhead.
    var indexBytes = 0

    /// What a key counts besides its bytes and those of its value, and what a lease counts.
    static let overhead = 100

    /// The index holds a key up to twice: for its lease, or as the parts of a long key and their names.
    static func indexBytes(ofKey count: Int) -> Int { 2 * max(0, count - 32) }

    init(hash: UInt64 = 0, byteCount: Int = 0, indexBytes: Int = 0) {
        self.indexBytes = indexBytes
        self.hash = hash
        self.byteCount = byteCount
    }

    init(key: Bytes, at location: Location) {
        hash = Self.mixed(UInt64(key.checksum()) << 32 | UInt64(location.checksum))
        byteCount = Int(location.count) - ChangeRecord.overhead + Self.overhead
        indexBytes = Self.indexBytes(ofKey: key.count)
    }

    init(lease id: UInt64) { self.init(hash: Self.mixed(~id), byteCount: Self.overhead) }

    init(_ quota: MemberQuota) {
        self.init(hash: Self.mixed(Self.mixed(quota.member) &+ quota.byteCount) &+ quota.historyBytes)
    }

    static func += (sum: inout StateSum, part: StateSum) {
        sum = StateSum(
            hash: sum.hash &+ part.hash, byteCount: sum.byteCount + part.byteCount,
            indexBytes: sum.indexBytes + part.indexBytes)
    }

    static func -= (sum: inout StateSum, part: StateSum) {
        sum = StateSum(
            hash: sum.hash &- part.hash, byteCount: sum.byteCount - part.byteCount,
            indexBytes: sum.indexBytes - part.indexBytes)
    }

    /// The finaliser of SplitMix64. CRCs are linear, so a sum of plain CRCs would miss many differences.
    static func mixed(_ number: UInt64) -> UInt64 {
        var mixed = number &+ 0x9E37_79B9_7F4A_7C15
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        return mixed ^ (mixed >> 31)
    }
}
