/// Writes a large set or dictionary in the order of its keys' bytes, with little more memory than the result.
///
/// It is a merge sort. Entries are sorted in batches, and each batch becomes a run. The merge gives up the memory of the runs as
/// it reads them. Entries with equal keys keep their order.
struct EntrySorter: ~Copyable {
    enum Form {
        /// A list of the keys.
        case list
        /// A list of keys and values in turn.
        case pairs
        /// A map. The keys are text without a head.
        case map
    }

    /// The value follows the key.
    private struct Entry {
        let key: Range<Int>
        let end: Int

        var value: Range<Int> { key.upperBound..<end }
    }

    /// How far the merge has read a run.
    private struct Cursor {
        let run: Range<Int>
        var entry: Entry
        /// The bytes of the run before this offset have been discarded.
        var discardedEnd: Int
    }

    private static var maximumBatchBytes: Int { 1 << 20 }
    private static var maximumBatchCount: Int { 1 << 15 }
    /// Each run keeps up to this many bytes that were merged already.
    private static var discardBytes: Int { 32 << 10 }

    private let form: Form
    private var count = 0
    private var batch = UniqueBuffer<UInt8>()
    private var batchEntries: [Entry] = []
    /// For each entry: the lengths of its key and its value, and then their bytes.
    private var sorted = UniqueBuffer<UInt8>()
    private var runs: [Range<Int>] = []

    init(_ form: Form) { self.form = form }

    /// Adds an entry, whose bytes the closures append.
    mutating func add(
        key: (inout UniqueBuffer<UInt8>) throws -> Void, value: (inout UniqueBuffer<UInt8>) throws -> Void = { _ in }
    ) throws {
        let start = batch.count
        try key(&batch)
        let keyEnd = batch.count
        try value(&batch)
        batchEntries.append(Entry(key: start..<keyEnd, end: batch.count))
        count += 1
        if batch.count >= Self.maximumBatchBytes || batchEntries.count == Self.maximumBatchCount { endBatch() }
    }

    private mutating func endBatch() {
        guard !batchEntries.isEmpty else { return }
        var entries = exchange(&batchEntries, with: [])
        entries.sort { batch.compare($0.key, $1.key) < 0 }
        let start = sorted.count
        for entry in entries {
            append(length: entry.key.count)
            append(length: entry.value.count)
            sorted.append(entry.key.lowerBound..<entry.end, of: batch, discarding: true)
        }
        runs.append(start..<sorted.count)
        batch.removeAll()
    }

    /// Seven bits in each byte, the lowest first. The top bit says that more follow.
    private mutating func append(length: Int) {
        var rest = length
        while rest >= 0x80 {
            sorted.append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        sorted.append(UInt8(rest))
    }

    private func takeLength(at offset: inout Int) -> Int {
        var length = 0
        var shift = 0
        while true {
            let byte = sorted[offset]
            offset += 1
            length |= Int(byte & 0x7F) << shift
            if byte < 0x80 { return length }
            shift += 7
        }
    }

    private func entry(at start: Int) -> Entry {
        var offset = start
        let keyLength = takeLength(at: &offset)
        let valueLength = takeLength(at: &offset)
        return Entry(key: offset..<offset + keyLength, end: offset + keyLength + valueLength)
    }

    // MARK: Merging

    /// Appends the collection. Call it once.
    mutating func finish(into bytes: inout UniqueBuffer<UInt8>) {
        endBatch()
        bytes.reserve(sorted.count)
        bytes.appendHead(form == .map ? CBOR.Major.map : CBOR.Major.list, UInt64(form == .pairs ? 2 * count : count))
        // A binary heap, with the least entry first.
        var cursors = runs.map { Cursor(run: $0, entry: entry(at: $0.lowerBound), discardedEnd: $0.lowerBound) }
        for place in cursors.indices.reversed() { siftDown(place, in: &cursors) }
        while var least = cursors.first {
            let end = least.entry.end
            if form == .map { bytes.appendHead(CBOR.Major.text, UInt64(least.entry.key.count)) }
            bytes.append(least.entry.key.lowerBound..<end, of: sorted, discarding: true)
            if end - least.discardedEnd >= Self.discardBytes {
                // From the start of the run, because only whole pages are released.
                sorted.discard(least.run.lowerBound..<end)
                least.discardedEnd = end
            }
            if end < least.run.upperBound {
                least.entry = entry(at: end)
                cursors[0] = least
            } else {
                cursors.swapAt(0, cursors.count - 1)
                cursors.removeLast()
            }
            siftDown(0, in: &cursors)
        }
    }

    private func siftDown(_ start: Int, in cursors: inout [Cursor]) {
        var place = start
        while 2 * place + 1 < cursors.count {
            var child = 2 * place + 1
            if child + 1 < cursors.count, precedes(cursors[child + 1].entry, cursors[child].entry) { child += 1 }
            guard precedes(cursors[child].entry, cursors[place].entry) else { return }
            cursors.swapAt(place, child)
            place = child
        }
    }

    private func precedes(_ a: Entry, _ b: Entry) -> Bool {
        let order = sorted.compare(a.key, b.key)
        return order == 0 ? a.end < b.end : order < 0
    }
}
