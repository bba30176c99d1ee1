internal import Raft

/// Flipped bits on the node's disk.
extension SimulatedNode {
    /// A file name that refers to the newest snapshot.
    static let newestSnapshot = "snapshots/newest"

    func rot(_ file: String, perMille: Int, bit: Int) {
        let file = file == Self.newestSnapshot ? newestSnapshotFile ?? file : file
        guard let count = fileSystem.contents(of: "\(path)/\(file)")?.count, count > 0 else { return }
        damage(file, at: count * perMille / 1000, bit: bit)
    }

    private var newestSnapshotFile: String? {
        // The names begin with the index, so the last one is the newest.
        let names = (try? fileSystem.list("\(path)/snapshots")) ?? []
        return names.last { $0.hasSuffix(".snapshot") }.map { "snapshots/\($0)" }
    }

    /// Flips one bit of a file. ``damageableFiles`` lists the files.
    package func damage(_ file: String, at offset: Int, bit: Int) {
        isRotten = true
        checker.rotted(id)
        if file == newestSnapshotFile, !isUp { checker.damagedSnapshot(of: id) }
        fileSystem.damage("\(path)/\(file)", at: offset, mask: 1 << UInt8(bit))
    }

    /// The names and sizes of the log, vote and snapshot files.
    package var damageableFiles: [(name: String, byteCount: Int)] {
        let snapshots = ((try? fileSystem.list("\(path)/snapshots")) ?? []).map { "snapshots/\($0)" }
        return (files + snapshots).compactMap { name in
            fileSystem.contents(of: "\(path)/\(name)").map { (name, $0.count) }
        }
    }

    /// The segment with the end of the log, and the position of the end in thousandths of the file.
    var logEnd: (file: String, perMille: Int)? {
        for file in files.reversed() where file.hasSuffix(".segment") {
            guard let bytes = fileSystem.contents(of: "\(path)/\(file)"), bytes.count > 4096,
                let last = bytes[4096...].lastIndex(where: { $0 != 0 })
            else { continue }
            return (file, last * 1000 / bytes.count)
        }
        return nil
    }

    /// The files that can be damaged, in order.
    package var files: [String] {
        let names = ((try? fileSystem.list("\(path)/log")) ?? []).map { "log/\($0)" }
        return ["vote", "identity", "peers"].filter { fileSystem.contents(of: "\(path)/\($0)") != nil } + names
    }
}
