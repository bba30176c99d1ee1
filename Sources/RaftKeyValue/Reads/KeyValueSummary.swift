package import Raft

/// What a snapshot of a key-value state holds.
package struct KeyValueSummary: Hashable, Sendable {
    /// The number of keys, and the size of all keys and values in bytes.
    package private(set) var keyCount = 0
    package private(set) var byteCount = 0
    package private(set) var leaseCount = 0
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
        case .settings(let offset, _, _): last &+= offset
        default: break
        }
    }
}
