internal import Raft
internal import RaftKeyValueModel

/// Applies one command in a write transaction. Implements the semantics of all commands.
struct CommandRun {
    let writer: StateWriter
    let revision: UInt64
    let logID: LogID
    /// The owner of the leases that the command grants; nil unless permissions apply to somebody.
    var user: String?
    /// The limit of bytes that the user has reached; nil if it has room.
    var reachedLimit: UInt64?
    /// The reason to refuse the command, if an earlier attempt has ended with a ``LateRefusal``.
    var knownRefusal: String?
    private var changeCount: UInt32 = 0
    /// The changed keys with their previous state, to revert a transaction that is refused halfway; nil if the
    /// transaction cannot be refused, or if a part of it is in the history already.
    private var undo: [(key: [UInt8], before: Location?)]?
    /// The leases that a transaction has granted, to revert it.
    private var granted: [UInt64] = []
    private var hasChanged = false
    private var hasPut = false
    private(set) var resultBytes = 0

    private var deletedCount = 0
    private var replacedBytes = 0
    /// Whether the limits for deleted keys and for replaced bytes apply.
    private var limitsDeletions = true
    private var limitsReplacedBytes = false
    /// How many keys of a range an unbounded transaction collects before it deletes them.
    private static let deletionStepCount = 4096

    /// Thrown inside a transaction, whose changes are then reverted.
    struct Refusal: Error {
        let reason: String
    }

    /// Thrown if a transaction is refused that is too large to revert. The caller aborts its write transaction, and
    /// repeats it without this command.
    struct LateRefusal: Error {
        let revision: UInt64
        let reason: String
    }

    init(_ writer: StateWriter, at id: LogID) {
        logID = id
        self.writer = writer
        revision = id.index.rawValue + writer.head.offset
    }

    var changes: ChangeBuffer { writer.changes }

    mutating func apply(_ command: StoreCommand) throws -> KeyValueOutput {
        try countingHistory { try $0.dispatch(command) }
    }

    /// The same for a put, without copies of its key and value unless it may be refused.
    mutating func applyPut(_ key: Bytes, _ value: Bytes) throws -> KeyValueOutput {
        guard !writer.head.needsCallers, knownRefusal == nil, !isFull,
            (1...KeyValueLimits.maximumKeyBytes).contains(key.count)
        else { return try apply(.put(key: Array(key), value: Array(value))) }
        return try countingHistory {
            .done(revision: $0.revision, previous: try $0.put(key, value, lease: nil)?.revision)
        }
    }

    @inline(__always)
    private mutating func countingHistory(_ body: (inout CommandRun) throws -> KeyValueOutput) rethrows
        -> KeyValueOutput
    {
        let head = writer.head
        guard head.historyLimit > 0 else { return try body(&self) }
        head.window.advance(to: revision, limit: head.historyLimit, compacted: &head.compacted)
        let start = writer.historyEnd
        defer { head.window.byteCount += writer.historyEnd - start }
        return try body(&self)
    }

    @inline(__always)
    private mutating func dispatch(_ command: StoreCommand) throws -> KeyValueOutput {
        if case .request(let caller, let inner) = command { return try apply(inner, for: caller) }
        return writer.head.needsCallers ? .refused(RefusalReason.noCaller.encoded) : try execute(command)
    }

    /// Applies a command that its caller may give.
    mutating func execute(_ command: StoreCommand) throws -> KeyValueOutput {
        if let knownRefusal { return .refused(knownRefusal) }
        if let refusal = KeyValueLimits.refusal(command) { return .refused(refusal) }
        switch command {
        case .put(let key, let value):
            if try exceedsQuota(key, value) { return .refused(quotaRefusal) }
            return .done(revision: revision, previous: try put(key, value)?.revision)
        case .delete(let key):
            guard let before = try writer.reader.get(key, { $0.head }) else { return .unchanged(current: nil) }
            try remove(key, of: before.lease)
            return .done(revision: revision, previous: before.revision)
        case .compareAndSwap(let key, let expectation, let value):
            let found = try writer.reader.get(key) { (isExpected: expectation.holds($0), revision: $0.revision) }
            guard found?.isExpected ?? (expectation == .absent) else { return .unchanged(current: found?.revision) }
            if try exceedsQuota(key, value) { return .refused(quotaRefusal) }
            try put(key, value)
            return .done(revision: revision, previous: found?.revision)
        case .transaction(let transaction):
            return try apply(transaction)
        case .compact(let through):
            // Only earlier revisions can be compacted.
            let through = min(through, revision - 1)
            writer.head.compacted = max(writer.head.compacted, through)
            return .compacted(through: writer.head.compacted)
        case .grant(let milliseconds, let drawn):
            if let leaseRefusal { return .refused(leaseRefusal) }
            if isFull { return .refused(quotaRefusal) }
            let id = try drawn.map(writer.leaseReader.free(drawn:)) ?? writer.leaseReader.free(revision)
            try writer.grant(id, milliseconds: milliseconds, isChosen: drawn != nil, owner: user)
            changes.leases.append((id, false, logID))
            return .granted(lease: id)
        case .revoke(let lease):
            guard try writer.leaseTime(lease) != nil else { return .revoked(wasThere: false, keyCount: 0) }
            let keys = try writer.leaseReader.keys(lease)
            try writer.detachAll(from: lease)
            for key in keys { try remove(key, of: 0) }
            try writer.end(lease)
            changes.leases.append((lease, true, logID))
            return .revoked(wasThere: true, keyCount: UInt64(keys.count))
        case .setQuota(let quota):
            try writer.set(quota)
            return .transaction(TransactionResult(succeeded: true, revision: nil, results: []))
        case .checkpointLeases(let checkpoint):
            changes.checkpoints.append(checkpoint)
            return .transaction(TransactionResult(succeeded: true, revision: nil, results: []))
        case .changeAccess(let change): return try apply(change)
        case .raiseRevision(let wanted): return raiseRevision(to: wanted)
        case .request: return .refused("a request cannot hold another one")
        case .refuse(let reason): return .refused(reason)
        }
    }

    /// Whether there is no room, and a put would not shrink the state.
    private func exceedsQuota(_ key: [UInt8], _ value: [UInt8]) throws -> Bool {
        try isFull && writer.reader.get(key) { $0.value.count <= value.count } ?? true
    }

    private var isFull: Bool { reachedLimit != nil || writer.head.isFull }

    private var quotaRefusal: String {
        (reachedLimit.map(RefusalReason.userBytes) ?? .noSpace(quota: UInt64(writer.head.quota ?? 0))).encoded
    }

    private var leaseRefusal: String? {
        user.flatMap(writer.head.policy.rights(of:)).flatMap { writer.head.ledger?.lackOfLeases($0)?.encoded }
    }

    /// Deletes an existing key.
    ///
    /// - Parameter lease: the key's lease; 0 for none.
    private mutating func remove(_ key: [UInt8], of lease: UInt64) throws {
        let position = nextPosition()
        if lease != 0 { try writer.detach(key, from: lease) }
        try writer.delete(key, at: position)
        if try changes.spill(to: writer) { undo = nil }
    }

    /// Returns the position of the next change in the history.
    private mutating func nextPosition() -> ChangePosition {
        defer { changeCount += 1 }
        writer.head.lastChange = revision
        return ChangePosition(revision: revision, ordinal: changeCount)
    }

    @discardableResult
    private mutating func put(_ key: [UInt8], _ value: [UInt8], lease: UInt64? = nil) throws -> KeyHead? {
        try key.withUnsafeBytes { key in try value.withUnsafeBytes { try put(key, $0, lease: lease) } }
    }

    private mutating func put(_ key: Bytes, _ value: Bytes, lease: UInt64?) throws -> KeyHead? {
        let position = nextPosition()
        let (before, now) = try writer.put(key, value, at: position) { [revision] before in
            KeyHead(
                revision: revision, created: before?.created ?? revision, version: (before?.version ?? 0) + 1,
                lease: lease ?? 0)
        }
        if (before?.lease ?? 0) != now.lease {
            if let before, before.lease != 0 { try writer.detach(Array(key), from: before.lease) }
            if let lease { try writer.attach(Array(key), to: lease) }
        }
        if try changes.spill(to: writer) { undo = nil }
        return before
    }

    // MARK: Transactions

    private mutating func apply(_ transaction: KeyValueTransaction) throws -> KeyValueOutput {
        limitsDeletions = !transaction.isUnbounded
        if let nested = transaction.nested { return try apply(nested) }
        let succeeded = try transaction.holds(writer.reader)
        let list = succeeded ? transaction.then : transaction.otherwise
        for case .put(_, _, _, let lease?) in list where try writer.leaseTime(lease) == nil {
            return .refused(KeyValueLimits.refusal(lease: lease))
        }
        return try revertible(mayBeRefused: list.contains(where: \.mayBeRefused)) { run in
            let results = try list.map { try run.perform($0) }
            return TransactionResult(
                succeeded: succeeded, revision: run.hasChanged ? run.revision : nil, results: results)
        }
    }

    /// Executes the operations of a transaction. If one of them is refused, everything is reverted.
    mutating func revertible(
        mayBeRefused: Bool, _ body: (inout CommandRun) throws -> TransactionResult
    ) throws -> KeyValueOutput {
        let (isFull, byteCount) = (self.isFull, writer.head.usedBytes)
        undo = mayBeRefused || isFull ? [] : nil
        limitsReplacedBytes = mayBeRefused && limitsDeletions
        let (mark, lastChange) = (changes.mark, writer.head.lastChange)
        do {
            let result = try body(&self)
            let hasAdded = hasPut || !granted.isEmpty
            guard !isFull || !hasAdded || writer.head.usedBytes < byteCount else {
                throw Refusal(reason: quotaRefusal)
            }
            return .transaction(result)
        } catch let refusal as Refusal {
            guard let undo else { throw LateRefusal(revision: revision, reason: refusal.reason) }
            for (key, before) in undo.reversed() { try restore(key, before) }
            for lease in granted { try writer.end(lease) }
            changes.cut(to: mark)
            changes.leases.removeLast(granted.count)
            resultBytes = 0
            writer.head.lastChange = lastChange
            return .refused(refusal.reason)
        }
    }

    /// Restores the previous state of a key.
    private func restore(_ key: [UInt8], _ before: Location?) throws {
        let now = try writer.reader.get(key) { $0.lease } ?? 0
        let lease = try before.map { try writer.transaction.source.value(at: $0).lease } ?? 0
        if now != lease {
            if now != 0 { try writer.detach(key, from: now) }
            if lease != 0 { try writer.attach(key, to: lease) }
        }
        if let before { try writer.revert(key, to: before) } else { try writer.delete(key, at: nil) }
    }

    mutating func perform(_ operation: KeyValueTransaction.Operation) throws -> OperationResult {
        switch operation {
        case .put(let key, let value, let returnsPrevious, let lease):
            let before = returnsPrevious ? try writer.reader.get(key) { $0.entry(key) } : nil
            if returnsPrevious { try count(before) }
            try keep(key)
            try put(key, value, lease: lease)
            (hasChanged, hasPut) = (true, true)
            return .put(previous: before)
        case .delete(let range, let returnsPrevious): return try delete(range, returnsPrevious: returnsPrevious)
        case .range(let range, let limit):
            let page = try writer.reader.page(range, limit: limit)
            for entry in page.entries { try count(entry) }
            return .range(page)
        }
    }

    private mutating func delete(_ range: KeyRange, returnsPrevious: Bool) throws -> OperationResult {
        let reader = writer.reader
        // A bounded transaction looks at all keys first: that decides which limit refuses it, in every version alike.
        let stepCount = limitsDeletions ? Int.max : Self.deletionStepCount
        let earlierCount = deletedCount
        var rest = range
        var previous: [KeyValue] = []
        while true {
            var keys: [(key: [UInt8], lease: UInt64)] = []
            try reader.forEach(in: rest) { name, stored in
                let key = Array(name)
                deletedCount += 1
                guard !limitsDeletions || deletedCount <= KeyValueLimits.maximumDeletedCount else {
                    throw Refusal(reason: KeyValueLimits.deletionRefusal)
                }
                if returnsPrevious {
                    let before = stored.entry(key)
                    try count(before)
                    previous.append(before)
                }
                keys.append((key, stored.lease))
                return keys.count < stepCount
            }
            for (key, lease) in keys {
                try keep(key)
                try remove(key, of: lease)
                hasChanged = true
            }
            guard keys.count == stepCount, let last = keys.last else { break }
            rest.from = last.key
        }
        return .deleted(count: UInt64(deletedCount - earlierCount), previous: previous)
    }

    /// Creates a lease with an id that a client has chosen.
    mutating func grant(_ lease: UInt64, milliseconds: UInt64) throws {
        if let leaseRefusal { throw Refusal(reason: leaseRefusal) }
        try writer.grant(lease, milliseconds: milliseconds, isChosen: true, owner: user)
        granted.append(lease)
        changes.leases.append((lease, false, logID))
    }

    /// Counts an entry of the result.
    mutating func count(_ entry: KeyValue?) throws {
        guard let entry else { return }
        resultBytes += entry.resultBytes
        if resultBytes > KeyValueLimits.maximumResultBytes { throw Refusal(reason: KeyValueLimits.resultRefusal) }
    }

    /// Saves the state of a key that is about to change, if the transaction can still be refused.
    private mutating func keep(_ key: [UInt8]) throws {
        guard undo != nil || limitsReplacedBytes else { return }
        let before = try writer.reader.location(of: key)
        replacedBytes += key.count
        if let before { replacedBytes += Int(before.count) - ChangeRecord.overhead + TransactionResult.entryOverhead }
        guard !limitsReplacedBytes || replacedBytes <= KeyValueLimits.maximumReplacedBytes else {
            throw Refusal(reason: KeyValueLimits.replacedRefusal)
        }
        undo?.append((key, before))
    }
}

extension KeyValueTransaction {
    /// Whether every comparison holds.
    func holds(_ reader: ValueReader) throws -> Bool {
        try comparisons.allSatisfy { comparison in
            try reader.get(comparison.key) { comparison.holds($0) } ?? comparison.holds(nil)
        }
    }

    /// Executes a transaction that only reads.
    func read(_ reader: ValueReader) throws -> KeyValueOutput {
        let succeeded = try holds(reader)
        var resultBytes = 0
        var result = TransactionResult(succeeded: succeeded, revision: nil, results: [])
        for case .range(let range, let limit) in succeeded ? then : otherwise {
            let page = try reader.page(range, limit: limit)
            resultBytes += page.entries.reduce(0) { $0 + $1.resultBytes }
            guard resultBytes <= KeyValueLimits.maximumResultBytes else {
                return .refused(KeyValueLimits.resultRefusal)
            }
            result.results.append(.range(page))
        }
        return .transaction(result)
    }
}

extension KeyValueTransaction.Comparison {
    /// - Parameter stored: the key's stored value; nil if the key is absent.
    fileprivate func holds(_ stored: StoredValue?) -> Bool {
        switch property {
        case .value(let value):
            guard let stored else { return false }
            return relation.holds(stored.value, value)
        case .revision(let number): return relation.holds(stored?.revision ?? 0, number)
        case .created(let number): return relation.holds(stored?.created ?? 0, number)
        case .version(let number): return relation.holds(stored?.version ?? 0, number)
        }
    }
}

extension KeyValueTransaction.Operation {
    /// Whether the operation can be refused because of the data that it finds, possibly after earlier operations have
    /// changed something.
    fileprivate var mayBeRefused: Bool {
        switch self {
        case .put(_, _, let returnsPrevious, _): returnsPrevious
        case .delete(let range, let returnsPrevious): returnsPrevious || range.onlyKey == nil
        case .range: true
        }
    }
}

extension ValueReader {
    /// Reads a page for a transaction's result.
    fileprivate func page(_ range: KeyRange, limit: UInt32) throws -> KeyValuePage {
        try page(
            range,
            limit: limit == 0 ? KeyValueLimits.maximumRangeCount : min(Int(limit), KeyValueLimits.maximumRangeCount),
            maximumBytes: KeyValueLimits.maximumRangeBytes)
    }
}

extension KeyValue {
    /// The size of the entry in a transaction's result.
    var resultBytes: Int { key.count + value.count + TransactionResult.entryOverhead }
}

extension KeyValueCommand.Expectation {
    func holds(_ stored: StoredValue) -> Bool {
        switch self {
        case .value(let expected): stored.value.elementsEqual(expected)
        case .revision(let expected): stored.revision == expected
        case .absent: false
        }
    }
}
