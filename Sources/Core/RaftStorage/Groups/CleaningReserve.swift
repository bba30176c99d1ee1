internal import Raft

/// A file that holds disk space back for the cleaning of a ``SharedLog``, which must write before it can remove anything.
struct CleaningReserve {
    private static let stepBytes = 1 << 20

    private let path: String
    private let fileSystem: any StorageFileSystem
    private let wantedBytes: Int
    private var isComplete = false

    init(in directory: DataDirectory, byteCount: Int) {
        (path, fileSystem, wantedBytes) = (directory.path + "/reserve", directory.fileSystem, byteCount)
    }

    /// Adds one step, so that no write of the log waits for all of it.
    ///
    /// - Throws: any error of the disk except a lack of room; the log works without a reserve.
    mutating func grow() throws(RaftError) {
        guard !isComplete else { return }
        do {
            let file = try fileSystem.open(path, .createOrKeep)
            defer { file.close() }
            let size = try file.size()
            isComplete = size >= wantedBytes
            guard !isComplete else { return }
            if size == 0 { try fileSystem.syncDirectory(parentDirectory(of: path)) }
            try file.write([UInt8](repeating: 0, count: min(wantedBytes - size, Self.stepBytes)), at: size)
            try file.sync()
        } catch {
            guard error.code == .outOfSpace else { throw error }
        }
    }

    mutating func release() {
        isComplete = false
        try? fileSystem.remove(path)
    }
}
