internal import Raft
internal import RaftKeyValueModel

/// Writes the records of a snapshot, and knows what they say about the past.
struct RestoredState {
    /// The last revision whose history is deleted; nil until the record with it was read.
    private(set) var compacted: UInt64?
    /// The first revision whose state is known; nil if an older version has written the snapshot.
    private(set) var remembered: UInt64?

    /// Must be called for each record before it is written.
    mutating func note(_ record: KeyValueRecord) {
        switch record {
        case .compacted(let revision): compacted = revision
        case .remembered(let revision): remembered = revision
        case .key, .reference, .change, .past, .lease, .quota, .window, .settings: break
        }
    }

    /// Writes one record.
    ///
    /// The past states come first, and the changes are applied to them again. So the states that each change has
    /// replaced are kept here, too, although the snapshot has only the first one of each key. The current states of the
    /// keys come last. Older versions write them before the history, and no past states: then nothing is applied again.
    func write(_ record: KeyValueRecord, _ writer: StateWriter) throws {
        switch record {
        case .key(let entry):
            try writer.put(entry)
            if let lease = entry.lease { try writer.attach(entry.key, to: lease) }
        case .reference(let key, let revision, let valueCount):
            let found = try writer.reader.get(key) { (head: $0.head, valueCount: $0.value.count) }
            guard let found, found.head.revision == revision, found.valueCount == valueCount else {
                throw RaftError(
                    .corrupt, "key-value snapshot: a key refers to a change at revision \(revision) that is missing")
            }
            if found.head.lease != 0 { try writer.attach(key, to: found.head.lease) }
        case .past(let entry): try writer.put(entry)
        case .change(let change):
            writer.head.lastChange = max(writer.head.lastChange, change.revision)
            if remembered != nil, let entry = change.entry {
                try entry.key.withUnsafeBytes { key in
                    try entry.value.withUnsafeBytes {
                        _ = try writer.put(key, $0, at: change.position) { _ in KeyHead(entry) }
                    }
                }
            } else if remembered != nil, try writer.reader.get(change.key, { _ in true }) != nil {
                try writer.delete(change.key, at: change.position)
            } else {
                writer.changes.append(change)
            }
        case .quota(let quota): try writer.set(quota)
        case .window(let window): writer.head.window = window
        case .lease(let id, let milliseconds, let isChosen, let owner):
            try writer.grant(id, milliseconds: milliseconds, isChosen: isChosen, owner: owner)
        case .settings(let offset, let clientCompaction, let rules):
            (writer.head.offset, writer.head.clientCompaction) = (offset, clientCompaction)
            if let rules { try writer.set(rules) }
        case .compacted, .remembered: break
        }
    }
}
