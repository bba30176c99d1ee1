internal import RaftClient
internal import RaftKeyValueModel

/// Writes lines of keys to a cluster, in order and in batches.
struct LineImport {
    private let client: KeyValueClient
    private let range: KeyRange
    private let ifAbsent, keepsLeases: Bool
    private var batches = PutBatches()
    /// Whether each lease existed when it was looked up.
    private var leases: [UInt64: Bool] = [:]
    private var importedCount = 0, presentCount = 0, endedCount = 0

    init(_ client: KeyValueClient, range: KeyRange, ifAbsent: Bool, keepsLeases: Bool) {
        (self.client, self.range, self.ifAbsent, self.keepsLeases) = (client, range, ifAbsent, keepsLeases)
    }

    var summary: String {
        "imported \(importedCount) keys" + (presentCount > 0 ? "; left out \(presentCount) that exist" : "")
            + (endedCount > 0 ? "; left out \(endedCount) whose lease has ended" : "")
    }

    mutating func add(_ line: KeyLines.Line) async throws {
        guard range.contains(line.key) else { return }
        if let reason = Self.refusal(of: line, keepsLeases: keepsLeases) {
            try await flush()
            throw Failure(.refused, "\(reason). The lines before it are imported")
        }
        if let full = batches.add(line.key, line.value, lease: line.lease) { try await write(full) }
    }

    /// A key never loses its lease unasked, because a lock would then be held for ever. Nor does it keep the lease unasked,
    /// because in another cluster the id may be that of another lease.
    static func refusal(of line: KeyLines.Line, keepsLeases: Bool) -> String? {
        guard line.hasLease else { return nil }
        let key = "key \"\(ByteText.shown(line.key))\""
        let permanent = "To make such keys permanent, pass the lines through `jq -c 'del(.lease)'`"
        guard keepsLeases else {
            return
                "\(key) has a lease, and would never expire here. Add --keep-leases to attach it to that lease, or to leave it out if this cluster has no such lease. \(permanent)"
        }
        guard line.lease == nil else { return nil }
        return "the lease of \(key) is not an exact id; correct or remove the line. \(permanent)"
    }

    mutating func flush() async throws { try await write(batches.take()) }

    private typealias Put = (key: [UInt8], value: [UInt8], lease: UInt64?)

    private mutating func write(_ batch: [KeyValueTransaction.Operation]) async throws {
        var puts: [Put] = []
        for case .put(let key, let value, _, let lease) in batch { puts.append((key, value, lease)) }
        // Conditions repeat the keys, and need room within the limits of a transaction.
        let count = ifAbsent ? PutBatches.maximumCount / 2 : PutBatches.maximumCount
        for start in stride(from: 0, to: puts.count, by: count) {
            var part = try await withoutEnded(Array(puts[start...].prefix(count)))
            while let refusal = try await attempt(part) {
                // A lease may have ended since it was looked up.
                leases = leases.filter { !$0.value }
                let rest = try await withoutEnded(part)
                guard rest.count < part.count else { throw refusal }
                part = rest
            }
        }
    }

    /// jq 1.6 prints at most 17 digits of a number, and zeros for the rest.
    static func mayBeRounded(_ lease: UInt64) -> Bool { lease > 1 << 53 && lease % 10 == 0 }

    /// Refuses an id that is a rounded form of a living lease. Its keys would pass for expired.
    static func check(_ lease: UInt64, isNoneOf living: [UInt64]) throws(Failure) {
        guard let meant = living.first(where: { Double($0) == Double(lease) }) else { return }
        throw Failure(
            .refused,
            "lease \(lease) does not exist, but is how jq 1.6 rounds lease \(meant); use jq 1.7 or newer, and import the same lines again"
        )
    }

    private mutating func withoutEnded(_ puts: [Put]) async throws -> [Put] {
        for lease in puts.compactMap(\.lease) where leases[lease] == nil {
            let exists = try await client.leaseStatus(lease) != nil
            if !exists, Self.mayBeRounded(lease) {
                try Self.check(lease, isNoneOf: try await client.leases().map(\.id))
            }
            leases[lease] = exists
        }
        let kept = puts.filter { $0.lease.flatMap { leases[$0] } ?? true }
        endedCount += puts.count - kept.count
        return kept
    }

    /// Returns the error if the cluster refuses the puts.
    private mutating func attempt(_ puts: [Put]) async throws -> RaftClientError? {
        guard !puts.isEmpty else { return nil }
        var count = puts.count
        do throws(RaftClientError) {
            if ifAbsent {
                let steps = puts.map { put in
                    NestedTransaction.Step.transaction(
                        NestedTransaction(
                            if: [.init(KeyRange(key: put.key), .created(0))],
                            then: [.put(put.key, put.value, lease: put.lease)]))
                }
                let result = try await client.txn(NestedTransaction(then: steps))
                count = result.results.count { $0.transaction?.succeeded == true }
            } else {
                _ = try await client.txn(
                    KeyValueTransaction(then: puts.map { .put(key: $0.key, value: $0.value, lease: $0.lease) }))
            }
        } catch {
            guard error.code == .refused else { throw error }
            return error
        }
        importedCount += count
        presentCount += puts.count - count
        return nil
    }
}
