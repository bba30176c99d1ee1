package import Logging
package import Raft
internal import RaftPlatform

/// A file to which lines are appended. A failure costs lines, and nothing else.
package final class LineFile: @unchecked Sendable {
    // @unchecked: its owner uses it on one thread, apart from `init`, before that thread does.
    private let path: String
    /// What the file holds, for messages.
    private let contents: String
    private let logger: Logger
    private var file: CInt
    package private(set) var byteCount: Int
    private var hasFailed = false
    /// Whether a crash or a full disk has cut the last line short.
    private var isMidLine = false
    private var isNameDurable = false

    /// - Throws: ``RaftError/Code/invalidConfiguration`` if the file cannot be written.
    package init(_ path: String, of contents: String, logger: Logger) throws(RaftError) {
        self.path = path
        self.contents = contents
        self.logger = logger
        file = try Self.open(path, of: contents)
        byteCount = Int(lseek(file, 0, SEEK_END))
        isMidLine = endsMidLine()
    }

    private func endsMidLine() -> Bool {
        let reader = byteCount > 0 ? RaftPlatform.open(path, O_RDONLY | O_CLOEXEC) : -1
        guard reader >= 0 else { return false }
        defer { RaftPlatform.close(reader) }
        var last: UInt8 = 0
        return pread(reader, &last, 1, off_t(byteCount - 1)) == 1 && last != UInt8(ascii: "\n")
    }

    private static func open(_ path: String, of contents: String) throws(RaftError) -> CInt {
        let file = RaftPlatform.open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o640)
        guard file >= 0 else {
            throw RaftError(
                .invalidConfiguration, "cannot write \(contents) to \(path): \(String(cString: strerror(errno)))")
        }
        return file
    }

    /// Checks that the file can be written. A start does so before it creates a data directory.
    package static func check(_ path: String, of contents: String) throws(RaftError) {
        RaftPlatform.close(try open(path, of: contents))
    }

    /// - Returns: whether all bytes were written.
    @discardableResult
    package func write(_ bytes: [UInt8]) -> Bool {
        let bytes = isMidLine ? [UInt8(ascii: "\n")] + bytes : bytes
        let count = bytes.withUnsafeBytes { RaftPlatform.write(file, $0.baseAddress, $0.count) }
        byteCount += max(count, 0)
        if count > 0 { isMidLine = count < bytes.count && bytes[count - 1] != UInt8(ascii: "\n") }
        if count < bytes.count, !hasFailed {
            let reason = count < 0 ? String(cString: strerror(errno)) : "the disk is full"
            logger.warning(
                "cannot write \(contents) to \(path): \(reason); they are missing there until it works again")
        }
        hasFailed = count < bytes.count
        return !hasFailed
    }

    /// Creates the file again if somebody has deleted it. Returns false if lines would still go nowhere.
    func ensureExists() -> Bool {
        var status = stat()
        guard fstat(file, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_nlink == 0 else { return true }
        guard (try? openAgain()) != nil else { return false }
        logger.warning("\(path) was deleted; \(contents) go to a new file")
        return true
    }

    /// - Returns: whether the lines are durable, or have gone to a pipe or terminal.
    func sync() -> Bool {
        guard raft_sync_data(file) == 0 else { return errno == EINVAL }
        if !isNameDurable { isNameDurable = syncFolder(of: path) == nil }
        return isNameDurable
    }

    /// Renames the file to `….1`, which replaces the previous one, and continues in a new one.
    package func rotate() {
        // The file may have been moved away.
        if rename(path, path + ".1") == 0 || errno == ENOENT { try? openAgain() }
    }

    /// Continues in the file that has the path now, or in a new one.
    package func reopen() {
        do throws(RaftError) { try openAgain() } catch { logger.warning("\(error.message)") }
    }

    private func openAgain() throws(RaftError) {
        let new = try Self.open(path, of: contents)
        RaftPlatform.close(file)
        (file, byteCount) = (new, Int(lseek(new, 0, SEEK_END)))
        (isMidLine, isNameDurable) = (endsMidLine(), false)
    }

    package func close() {
        RaftPlatform.close(file)
        file = -1
    }
}
