package import Raft
package import RaftKeyValueModel

/// Reads keys from a snapshot, without a store. Only the keys that its history changes are held in memory.
package struct SnapshotKeys {
    /// The revision after which the keys are read.
    package let revision: UInt64
    private let snapshot: any SnapshotReader
    private let range: KeyRange
    /// The keys of the history, as they were after `revision`.
    private let changed: [[UInt8]: KeyValue]

    /// Verifies the whole snapshot.
    ///
    /// - Parameter revision: a revision in the snapshot's history; nil for its last one.
    /// - Throws: as ``KeyValueSummary``; ``RaftError/Code/invalidConfiguration`` if the revision is not in the history.
    package init(of snapshot: any SnapshotReader, in range: KeyRange, revision: UInt64? = nil) throws(RaftError) {
        var changed: [[UInt8]: KeyValue] = [:]
        var summary = KeyValueSummary(last: snapshot.manifest.last)
        do {
            try KeyValueRecord.readAll(
                of: snapshot,
                body: { record in
                    summary.add(record)
                    switch record {
                    case .past(let entry) where range.contains(entry.key): changed[entry.key] = entry
                    case .change(let change) where change.revision <= revision ?? .max && range.contains(change.key):
                        changed[change.key] = change.entry
                    case .reference(let key, let set, _) where set <= revision ?? .max && range.contains(key):
                        guard changed[key]?.revision != set else { break }
                        throw RaftError(
                            .corrupt, "key-value snapshot: a key refers to a change at revision \(set) that is missing")
                    default: break
                    }
                })
        } catch {
            throw RaftError(error, or: .storage)
        }
        let known = summary.revisions
        if let revision, !known.contains(revision) {
            throw RaftError(
                .invalidConfiguration,
                "the backup has revisions \(known.lowerBound) to \(known.upperBound), not \(revision); use \(revision < known.lowerBound ? "an older" : "a newer") one"
            )
        }
        (self.snapshot, self.range, self.changed) = (snapshot, range, changed)
        self.revision = revision ?? known.upperBound
    }

    /// Passes the keys to `body` in byte order.
    package func read(_ body: (KeyValue) throws -> Void) throws {
        var rest = changed.values.sorted { $0.key.lexicographicallyPrecedes($1.key) }[...]
        try KeyValueRecord.readAll(
            of: snapshot,
            body: { record in
                guard case .key(let entry) = record, entry.revision <= revision, range.contains(entry.key) else {
                    return
                }
                while let next = rest.first, !entry.key.lexicographicallyPrecedes(next.key) {
                    if next.key != entry.key { try body(next) }
                    rest = rest.dropFirst()
                }
                try body(entry)
            })
        for entry in rest { try body(entry) }
    }
}
