/// The parts of the data without a sync that survive a power failure.
package struct CrashSurvivors: Hashable, CustomStringConvertible {
    /// What survives of one write. Ranges are positions in its bytes.
    enum WriteOutcome: Hashable {
        case kept
        case lost
        /// This many bytes from the start.
        case through(Int)
        case only(Range<Int>)
        case without(Range<Int>)
        /// The file has grown, but contains zeros instead of the data.
        case zeros
    }

    /// The fate of each write without a sync, file by file, and in order within a file.
    var writes: [WriteOutcome]
    /// For each change of a name in a directory without a sync, in order: whether it survives.
    var names: [Bool]

    package var description: String {
        let writes = writes.map { "\($0)" }.joined(separator: ", ")
        let names = names.map { $0 ? "kept" : "lost" }.joined(separator: ", ")
        return "writes [\(writes)], names [\(names)]"
    }
}

extension SimulatedDisk {
    /// Writes are torn after these numbers of bytes, and at every sector boundary.
    private static let tears = [1, 512, 4096]
    /// For a long write, this many sectors at its start and at its end are tried individually.
    private static let sectorCount = 16
    /// Of many writes or name changes, this many of the last are tried individually. All earlier ones survive together
    /// or are lost together. (The content of a lock file, for example, is never synced.)
    private static let eachCount = 8

    /// The states that a power failure at this moment may leave.
    ///
    /// Of everything without a sync, these survive: all or nothing; only one write or name change; all but one; all
    /// before a certain one. In addition, the last write of each file is torn, survives in parts, or leaves zeros in a
    /// file that has grown. Every choice for writes is combined with every choice for names.
    package var survivors: [CrashSurvivors] {
        let names = Self.choices(pendingNameCount)
        return writeOutcomes.flatMap { writes in names.map { CrashSurvivors(writes: writes, names: $0) } }
    }

    /// All, none, each prefix, only one, and all but one.
    private static func choices(_ count: Int) -> [[Bool]] {
        let first = max(0, count - eachCount)
        var choices = [[Bool](repeating: true, count: count), [Bool](repeating: false, count: count)]
        for end in first..<count { choices.append((0..<count).map { $0 < end }) }
        for position in first..<count {
            choices.append((0..<count).map { $0 == position })
            choices.append((0..<count).map { $0 != position })
        }
        var seen: Set<[Bool]> = []
        return choices.filter { seen.insert($0).inserted }
    }

    private var writeOutcomes: [[CrashSurvivors.WriteOutcome]] {
        let count = inodes.reduce(0) { $0 + $1.pending.count }
        var all = Self.choices(count).map { $0.map { $0 ? CrashSurvivors.WriteOutcome.kept : .lost } }
        var position = 0
        for inode in inodes where !inode.pending.isEmpty {
            position += inode.pending.count
            guard position > count - Self.eachCount else { continue }
            guard case let write?? = inode.pending.last else { continue }
            for outcome in Self.partialOutcomes(write, fileSize: inode.durable.count) {
                var outcomes = [CrashSurvivors.WriteOutcome](repeating: .kept, count: count)
                outcomes[position - 1] = outcome
                all.append(outcomes)
            }
        }
        return all
    }

    private static func partialOutcomes(_ write: Write, fileSize: Int) -> [CrashSurvivors.WriteOutcome] {
        let count = write.bytes.count
        var outcomes: [CrashSurvivors.WriteOutcome] = tears.filter { $0 < count }.map { .through($0) }
        if write.offset + count > fileSize { outcomes.append(.zeros) }
        var sectors: [Range<Int>] = []
        var start = 0
        while start < count {
            let end = min(((write.offset + start) / sectorSize + 1) * sectorSize - write.offset, count)
            sectors.append(start..<end)
            start = end
        }
        guard sectors.count > 1 else { return outcomes }
        for (position, sector) in sectors.enumerated()
        where position < sectorCount || position >= sectors.count - sectorCount {
            outcomes += [.through(sector.upperBound), .only(sector), .without(sector)]
        }
        return outcomes
    }

    /// The hashes of the files that a crash at this moment does not change.
    package var settledHashes: [Int: Int] {
        var hashes: [Int: Int] = [:]
        for (position, inode) in inodes.enumerated() where inode.pending.isEmpty {
            hashes[position] = Self.hash(inode.durable)
        }
        return hashes
    }

    /// A hash that is equal for two disks that look the same to a process that starts.
    ///
    /// - Parameter settled: The value of ``settledHashes`` at the time of the crash.
    package func imageHash(_ settled: [Int: Int]) -> Int {
        var hasher = Hasher()
        for (path, inode) in paths {
            hasher.combine(path)
            hasher.combine(settled[inode] ?? Self.hash(inodes[inode].current))
        }
        return hasher.finalize()
    }

    private static func hash(_ bytes: [UInt8]) -> Int {
        var hasher = Hasher()
        bytes.withUnsafeBytes { hasher.combine(bytes: $0) }
        hasher.combine(bytes.count)
        return hasher.finalize()
    }
}
