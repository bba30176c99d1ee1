internal import RaftKeyValueModel

/// Rows of encoded items: several items in each row, which saves writes.
///
/// How items are grouped into rows depends on how commands are grouped into batches, which differs between replicas. The
/// items themselves and their order are the same on every replica.
struct RowBuffer {
    /// A row: the position of its first item, and its start in `bytes`.
    struct Row {
        let position: ChangePosition
        let start: Int
        /// No item has a later revision.
        var lastRevision: UInt64
    }
    struct Mark {
        fileprivate let rowCount: Int
        fileprivate let byteCount: Int
        fileprivate let count: Int
    }

    /// The maximum size of a row, unless a single item is larger. A reader of one item verifies its whole row.
    static let rowBytes = 8 << 10

    private(set) var rows: [Row] = []
    /// The encoded items of all rows.
    private(set) var bytes: [UInt8] = []
    /// The number of items.
    private(set) var count = 0
    /// How many of the bytes are in their file already.
    var writtenCount = 0

    var mark: Mark { Mark(rowCount: rows.count, byteCount: bytes.count, count: count) }

    mutating func cut(to mark: Mark) {
        rows.removeSubrange(mark.rowCount...)
        bytes.removeSubrange(mark.byteCount...)
        count = mark.count
        writtenCount = min(writtenCount, mark.byteCount)
    }

    mutating func removeAll() {
        rows.removeAll(keepingCapacity: true)
        // Release the memory after an unusually large batch.
        bytes.removeAll(keepingCapacity: bytes.capacity <= 1 << 20)
        (count, writtenCount) = (0, 0)
    }

    /// The bytes of a row.
    func bytes(ofRow number: Int) -> ArraySlice<UInt8> {
        bytes[rows[number].start..<(number + 1 < rows.count ? rows[number + 1].start : bytes.count)]
    }

    /// Adds an item.
    ///
    /// - Parameter encode: appends the bytes of the item.
    /// - Returns: their place in ``bytes``.
    @discardableResult
    mutating func append(_ position: ChangePosition, _ encode: (inout [UInt8]) -> Void) -> Range<Int> {
        let start = bytes.count
        encode(&bytes)
        count += 1
        if let row = rows.last, bytes.count - row.start <= Self.rowBytes {
            rows[rows.count - 1].lastRevision = position.revision
        } else {
            rows.append(Row(position: position, start: start, lastRevision: position.revision))
        }
        return start..<bytes.count
    }
}
