internal import RaftKeyValueModel

/// The bytes and leases of each user. A user's bytes are the keys that it may write, whoever wrote them, and its leases.
///
/// It follows from the keys, leases and rules, so it is the same on every member. It is counted when the state is opened,
/// and never stored.
///
/// The last write before a refusal may exceed a user's limit. A user's leases are those that it has granted while
/// permissions were enabled.
struct UserLedger: Sendable {
    /// The ranges that users may write, cut wherever one of them begins or ends, in order.
    private var segments: [KeyRange] = []
    private var segmentBytes: [Int] = []
    /// The segments of each user. Users who may write all keys have none, so that a new rule never counts the whole state.
    private var places: [String: [Range<Int>]] = [:]
    private var keyBytes: Int
    private var leaseCounts: [String: Int] = [:]

    /// Nil without users.
    ///
    /// - Parameter earlier: that of the same state with other rules. Only the segments that it lacks are counted.
    init?(_ transaction: Transaction, _ head: StateHead, earlier: UserLedger? = nil) throws {
        let rules = head.policy.rules
        guard !rules.users.isEmpty else { return nil }
        if let earlier {
            (keyBytes, leaseCounts) = (earlier.keyBytes, earlier.leaseCounts)
        } else {
            keyBytes = head.sum.byteCount + head.sum.indexBytes
            try LeaseReader(transaction: transaction).scan { lease in
                keyBytes -= StateSum.overhead
                if let owner = lease.owner { note(leases: 1, of: owner) }
                return true
            }
        }
        let writers = rules.users.keys.map(rules.rights(of:)).filter { $0.writable != .all }
        segments = Self.segments(of: writers.flatMap(\.writable.ranges))
        for rights in writers {
            places[rights.user] = rights.writable.ranges.map { range in
                range.from.withUnsafeBytes(place(of:))..<(range.upTo?.withUnsafeBytes(place(of:)) ?? segments.count)
            }
        }
        let known = Dictionary(zip(earlier?.segments ?? [], earlier?.segmentBytes ?? [])) { first, _ in first }
        segmentBytes = try segments.map { try known[$0] ?? Self.byteCount(in: $0, transaction) }
    }

    private static func segments(of ranges: [KeyRange]) -> [KeyRange] {
        var steps: [[UInt8]: Int] = [:]
        for range in ranges {
            steps[range.from, default: 0] += 1
            if let end = range.upTo { steps[end, default: 0] -= 1 }
        }
        let bounds = steps.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        var depth = 0
        return bounds.indices.compactMap { at in
            depth += bounds[at].value
            return depth > 0
                ? KeyRange(from: bounds[at].key, upTo: at + 1 < bounds.count ? bounds[at + 1].key : nil) : nil
        }
    }

    private static func byteCount(in range: KeyRange, _ transaction: Transaction) throws -> Int {
        var sum = 0
        let cursor = try KeyCursor(transaction, from: range.from)
        while let (key, location) = cursor.current, range.contains(key) {
            sum += byteCount(of: key, at: location)
            try cursor.next()
        }
        return sum
    }

    private static func byteCount(of key: Bytes, at location: Location?) -> Int {
        guard let location else { return 0 }
        return Int(location.count) - ChangeRecord.overhead + StateSum.overhead + StateSum.indexBytes(ofKey: key.count)
    }

    /// The first segment that ends after a key.
    private func place(of key: Bytes) -> Int {
        segments.partitionPoint { $0.upTo?.withUnsafeBytes { key.compare($0) < 0 } ?? true }
    }

    mutating func note(_ key: Bytes, from old: Location?, to new: Location?) {
        let growth = Self.byteCount(of: key, at: new) - Self.byteCount(of: key, at: old)
        guard growth != 0 else { return }
        keyBytes += growth
        let place = place(of: key)
        if place < segments.count, segments[place].contains(key) { segmentBytes[place] += growth }
    }

    mutating func note(leases growth: Int, of user: String) {
        let count = leaseCounts[user, default: 0] + growth
        leaseCounts[user] = count == 0 ? nil : count
    }

    func leaseCount(of user: String) -> Int { leaseCounts[user] ?? 0 }

    /// - Parameter user: one of the rules.
    func byteCount(of user: String) -> Int {
        (places[user]?.joined().reduce(0) { $0 + segmentBytes[$1] } ?? keyBytes) + leaseCount(of: user)
            * StateSum.overhead
    }

    /// Why the user may only shrink the state; nil if it is below its limit.
    func lackOfBytes(_ rights: KeyRights) -> RefusalReason? {
        rights.limits[.bytes].flatMap { byteCount(of: rights.user) >= $0 ? .userBytes(limit: $0) : nil }
    }

    /// Why the user may not have `count` more leases; nil if it may.
    func lackOfLeases(_ rights: KeyRights, adding count: Int = 1) -> RefusalReason? {
        rights.limits[.leases].flatMap { leaseCount(of: rights.user) + count > $0 ? .userLeases(limit: $0) : nil }
    }
}
