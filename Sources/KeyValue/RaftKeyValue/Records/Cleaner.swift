/// Gives back the space of records that neither the history nor a current key needs.
///
/// A file that the history has left is deleted once no key refers to it. While such files hold too much that is not
/// needed, the current records of the emptiest one are moved, a few with each write.
struct Cleaner {
    /// The file whose records are being moved, and the offset of the next one.
    private var current: (file: RecordFiles.File, offset: Int)?
    /// What the files were last chosen for.
    private var reviewed: (compacted: UInt64, slackBytes: Int)?

    /// How much of the current file was asked for from the disk.
    private var prefetchedEnd = 0

    private static let prefetchedBytes = 1 << 20

    /// Forgets its progress, after an aborted transaction or to look at all files again.
    mutating func reset(keepingFile: Bool = false) {
        if !keepingFile { current = nil }
        reviewed = nil
    }

    /// Whether a step may have something to do.
    func isDue(_ files: RecordFiles, compacted: UInt64, slackBytes: Int) -> Bool {
        let old = Self.old(files, compacted)
        return current != nil || old.contains { $0.contents.liveBytes == 0 } || Self.isWasteful(old, slackBytes)
    }

    /// - Parameters:
    ///   - maximumBytes: how much of the old files to go through. With 0, it only deletes files that nothing needs.
    ///   - slackBytes: this much unneeded space is tolerated in any case. More of it saves work, because more records are
    ///     replaced before they would be moved.
    mutating func step(_ writer: StateWriter, maximumBytes: Int, slackBytes: Int) throws {
        guard maximumBytes > 0 else { return try review(writer, slackBytes) }
        var leftBytes = maximumBytes
        while leftBytes > 0 {
            try review(writer, slackBytes)
            guard let (file, start) = current else { return }
            let end = try move(from: file, at: start, maximumBytes: leftBytes, writer)
            leftBytes -= end - start
            current = (file, end)
            if file.contents.liveBytes == 0 {
                writer.files.remove(file)
                reset()
            } else if end >= file.contents.byteCount {
                throw writer.transaction.source.alarm.raise("\(RecordFiles.name(of: file.number)) lacks a current key")
            }
        }
    }

    private static func old(_ files: RecordFiles, _ compacted: UInt64) -> [RecordFiles.File] {
        files.all.values.filter { $0.contents.lastRevision <= compacted }
    }

    private static func isWasteful(_ files: [RecordFiles.File], _ slackBytes: Int) -> Bool {
        let liveBytes = files.reduce(0) { $0 + $1.contents.liveBytes }
        return files.reduce(0) { $0 + $1.contents.byteCount } - liveBytes > max(slackBytes, liveBytes / 2)
    }

    /// Deletes the files that nothing needs, and chooses the next one to empty.
    private mutating func review(_ writer: StateWriter, _ slackBytes: Int) throws {
        let (files, compacted) = (writer.files, writer.head.compacted)
        guard files.hasCompletedFile || reviewed.map({ $0 != (compacted, slackBytes) }) ?? true else { return }
        try writer.appendMoved()
        var old = Self.old(files, compacted)
        for file in old where file.contents.liveBytes == 0 {
            if current?.file === file { current = nil }
            files.remove(file)
        }
        old.removeAll { $0.contents.liveBytes == 0 }
        func liveShare(_ file: RecordFiles.File) -> (Double, UInt32) {
            (Double(file.contents.liveBytes) / Double(file.contents.byteCount), file.number)
        }
        if current == nil, Self.isWasteful(old, slackBytes), let file = old.min(by: { liveShare($0) < liveShare($1) }) {
            files.complete(file)
            (current, prefetchedEnd) = ((file, 0), 0)
        }
        files.hasCompletedFile = false
        reviewed = (compacted, slackBytes)
    }

    /// - Returns: the offset of the next record.
    private mutating func move(from file: RecordFiles.File, at start: Int, maximumBytes: Int, _ writer: StateWriter)
        throws
        -> Int
    {
        let source = writer.transaction.source
        if start + maximumBytes + Self.prefetchedBytes / 2 > prefetchedEnd {
            source.mappings[file.number]?.prefetch(start, count: maximumBytes + Self.prefetchedBytes)
            prefetchedEnd = start + maximumBytes + Self.prefetchedBytes
        }
        var place = Location(file: file.number, offset: 0, count: UInt32(file.contents.byteCount), checksum: 0)
        let bytes = try source.bytes(at: place)
        var offset = start
        while offset < bytes.count, offset - start < maximumBytes, file.contents.liveBytes > 0 {
            Bytes(rebasing: bytes.dropFirst(offset + 1024).prefix(512)).prefetch()
            place.offset = UInt32(offset)
            guard let record = ChangeRecord(Bytes(rebasing: bytes[offset...])),
                (1...KeyValueLimits.maximumLongKeyBytes).contains(record.key.count)
            else { throw source.alarm.raise("there is no record at \(place)") }
            if record.stored != nil, !file.isKnownToBeReplaced(at: offset) { try writer.move(record.key, ifAt: place) }
            offset += record.byteCount
        }
        return offset
    }
}
