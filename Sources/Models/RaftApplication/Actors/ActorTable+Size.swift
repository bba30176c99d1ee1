internal import Raft

extension ActorTable {
    /// The object of a cell, and its slot in a dictionary that is half full.
    private static let bytesPerCell = 96
    /// Three offsets and a term of the digest: see ``SavedPage``.
    private static let bytesPerRow = 32
    /// How much more a value takes than its encoded form, by a guess: each string and list has a block of its own.
    private static let decodingFactor = 2

    /// Encodes nothing. It assumes that a decoded actor is as large as the average one in the last snapshot.
    func addSize(to size: inout StateSize) {
        func stride<Target: ReplicatedActor>(of _: Target.Type) -> Int { MemoryLayout<Target>.stride }
        let bytesPerValue = Self.bytesPerCell + stride(of: target) + Self.decodingFactor * store.averageEncodedBytes
        store.contents.withLock { contents in
            let saved = contents.saved
            let savedBytes = saved.byteCount + saved.count * Self.bytesPerRow
            let bytesPerSaved = savedBytes / max(saved.count, 1)
            size.actors.count += contents.count
            size.actors.bytes += savedBytes + contents.cells.count * bytesPerValue
            size.decodingBytes += (contents.count - contents.cells.count) * max(bytesPerValue - bytesPerSaved, 0)
            size.removedBytes += contents.removed.count * bytesPerSaved
        }
    }
}
