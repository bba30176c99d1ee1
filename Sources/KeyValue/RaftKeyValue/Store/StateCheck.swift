internal import CLMDB
internal import Raft

/// Verifies the whole state, a little at a time, so that damage is found in keys that nobody reads.
///
/// The server checks about 2,000 keys a second, and pauses for five minutes between passes.
struct StateCheck: Sendable {
    /// The table that is being checked, and the key with which to continue.
    private var table = 0
    private var next: [UInt8] = []

    /// The most that one step reads. A row may need a read from the disk.
    private static let stepCount = 1024
    private static let stepBytes = 4 << 20

    /// - Returns: whether a pass over the whole state has ended. The next step begins another one.
    /// - Throws: ``DamagedState``, and ``ReadBudget/Exceeded`` if the view of the reader has ended.
    mutating func step(_ reader: StateReader) throws -> Bool { try step(reader.transaction, reader.budget) }

    private mutating func step(_ transaction: Transaction, _ budget: ReadBudget?) throws -> Bool {
        let databases = transaction.databases
        var (count, byteCount) = (0, 0)
        while table < databases.tables.count {
            let database = databases.tables[table]
            var last: Bytes?
            var rest: [UInt8]?
            try transaction.table(database).scan(from: next) { key, value in
                guard count < Self.stepCount, byteCount < Self.stepBytes else {
                    rest = Array(key)
                    return false
                }
                try budget?.charge(0)
                guard last.map({ $0.compare(key) < 0 }) ?? true else {
                    throw transaction.source.alarm.raise("the keys of the index are out of order")
                }
                last = key
                count += 1
                if database == databases.history || database == databases.previous {
                    byteCount += try transaction.source.row(at: Location(value)).count
                } else if database == databases.values {
                    let location = try transaction.location(of: (key, value))
                    byteCount += try Self.check(Array(key), at: location, transaction.source)
                } else if database == databases.longValues {
                    let name = try transaction.longKeys.key(at: Array(key))
                    byteCount += try Self.check(name, at: Location(value), transaction.source)
                } else if database == databases.leases {
                    let id = UInt64(bigEndian: key.loadUnaligned(as: UInt64.self))
                    for lists in [databases.leaseKeys, databases.longLeaseKeys] {
                        try transaction.table(lists).withList(of: id, around: nil) {}
                    }
                }
                return true
            }
            next = rest ?? []
            if rest != nil { return false }
            table += 1
        }
        table = 0
        return true
    }

    /// Verifies every page, row and record at once.
    static func verifyAll(_ transaction: Transaction, _ head: StateHead) throws {
        try transaction.source.pages.require { raft_pages_begin($0, false) && raft_pages_check_all($0) }
        var check = StateCheck()
        while try !check.step(transaction, nil) {}
        try verifySums(transaction, head)
    }

    /// Compares the rows with the sums in the head. For an index without seals, this shows that it is complete.
    static func verifySums(_ transaction: Transaction, _ head: StateHead) throws {
        var (sum, historyBytes) = (StateSum(), 0)
        for quota in try transaction.quotas() { sum += StateSum(quota) }
        let leases = LeaseReader(transaction: transaction)
        try leases.scan { lease in
            sum += StateSum(lease: lease.id)
            _ = try leases.keys(lease.id)
            return true
        }
        let cursor = try KeyCursor(transaction)
        while let (key, location) = cursor.current {
            sum += StateSum(key: key, at: location)
            try cursor.next()
        }
        for database in [transaction.databases.history, transaction.databases.previous] {
            try transaction.table(database).scan { _, value in
                historyBytes += Int(Location(value).count)
                return true
            }
        }
        guard sum == head.sum, historyBytes == head.historyBytes else {
            throw transaction.source.alarm.raise("the index lacks keys, leases or history")
        }
    }

    private static func check(_ key: [UInt8], at location: Location, _ source: Transaction.Source) throws -> Int {
        let record = try source.record(at: location)
        guard key.withUnsafeBytes({ record.key.compare($0) }) == 0 else {
            throw source.alarm.raise("the record at \(location) has another key")
        }
        return Int(location.count)
    }
}
