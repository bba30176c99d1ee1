internal import Raft
internal import RaftKeyValueModel

/// A ``RaftKeyValueModel/PreviousEntry`` in the state. Its bytes belong to the transaction that found them, and are
/// valid only until its next write.
struct StoredPrevious {
    /// The position of the change that has replaced the entry.
    let position: ChangePosition
    let key: UnsafeRawBufferPointer
    let stored: StoredValue

    /// Decodes and removes the first entry of a row.
    static func take(_ rest: inout UnsafeRawBufferPointer) throws -> StoredPrevious {
        let headSize = PreviousEntry.headSize
        func count(_ offset: Int) -> Int {
            Int(UInt32(littleEndian: rest.loadUnaligned(fromByteOffset: offset, as: UInt32.self)))
        }
        func number(_ offset: Int) -> UInt64 {
            UInt64(littleEndian: rest.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        }
        guard rest.count >= headSize, rest.count - headSize >= count(headSize - 8) + count(headSize - 4) else {
            throw RaftError(.corrupt, "key-value state: a previous entry is longer than its row")
        }
        let keyEnd = headSize + count(headSize - 8)
        let end = keyEnd + count(headSize - 4)
        defer { rest = UnsafeRawBufferPointer(rebasing: rest[end...]) }
        return StoredPrevious(
            position: ChangePosition(
                revision: number(0),
                ordinal: UInt32(littleEndian: rest.loadUnaligned(fromByteOffset: 8, as: UInt32.self))),
            key: UnsafeRawBufferPointer(rebasing: rest[headSize..<keyEnd]),
            stored: StoredValue(
                head: KeyHead(revision: number(12), created: number(20), version: number(28), lease: number(36)),
                value: UnsafeRawBufferPointer(rebasing: rest[keyEnd..<end])))
    }
}

extension PositionRows {
    /// Calls `body` with the state that the change at `position` has replaced. Returns nil if the key was absent.
    func replaced<Result>(at position: ChangePosition, _ body: (StoredValue) throws -> Result) throws -> Result? {
        var result: Result?
        try forEach(from: position) { row in
            var rest = row
            while !rest.isEmpty {
                let previous = try StoredPrevious.take(&rest)
                if previous.position == position { result = try body(previous.stored) }
                if previous.position >= position { return false }
            }
            return true
        }
        return result
    }
}
