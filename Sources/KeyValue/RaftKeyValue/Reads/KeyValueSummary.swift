package import Raft
package import RaftKeyValueModel

/// What a snapshot of a key-value state holds.
package struct KeyValueSummary: Hashable, Sendable {
    /// The number of keys, and the size of all keys and values in bytes.
    package private(set) var keyCount = 0
    package private(set) var byteCount = 0
    package private(set) var leaseCount = 0
    package private(set) var permissions = AccessReport(AccessRules())
    private var last: UInt64
    private var compacted: UInt64 = 0
    private var remembered: UInt64?

    /// The revisions whose keys the snapshot has.
    package var revisions: ClosedRange<UInt64> { min(max(remembered ?? last, compacted, 1), last)...last }

    init(last: LogID) { self.last = last.index.rawValue }

    /// Reads a whole snapshot, and verifies the checksum of every byte.
    ///
    /// - Parameter progress: called with the number of bytes read so far.
    /// - Throws: ``RaftError/Code/corrupt`` if the snapshot is damaged, or belongs to a witness or to another state
    ///   machine or version; ``RaftError/Code/storage``.
    package init(of snapshot: any SnapshotReader, progress: (Int) -> Void = { _ in }) throws(RaftError) {
        self.init(last: snapshot.manifest.last)
        do { try KeyValueRecord.readAll(of: snapshot, progress: progress) { add($0) } } catch {
            throw RaftError(error, or: .storage)
        }
    }

    /// Reads only the beginning of a snapshot: the rules are its first record.
    package static func permissions(of snapshot: any SnapshotReader) throws(RaftError) -> AccessReport {
        struct Enough: Error {}
        var summary = KeyValueSummary(last: snapshot.manifest.last)
        do {
            try KeyValueRecord.readAll(of: snapshot) { record in
                summary.add(record)
                throw Enough()
            }
        } catch {
            guard error is Enough else { throw RaftError(error, or: .storage) }
        }
        return summary.permissions
    }

    mutating func add(_ record: KeyValueRecord) {
        switch record {
        case .key(let entry):
            keyCount += 1
            byteCount += entry.key.count + entry.value.count
        case .reference(let key, _, let valueCount):
            keyCount += 1
            byteCount += key.count + valueCount
        case .lease: leaseCount += 1
        case .compacted(let revision): compacted = revision
        case .remembered(let revision): remembered = revision
        case .settings(let offset, _, let rules):
            last &+= offset
            if let rules { permissions = AccessReport(rules) }
        default: break
        }
    }
}
