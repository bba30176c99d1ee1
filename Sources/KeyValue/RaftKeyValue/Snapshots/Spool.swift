internal import Raft
internal import RaftPlatform

/// Bytes that are written once and then read once, in order. What exceeds a megabyte waits in a file without a name.
final class Spool {
    static let name = "spool"
    private static let bufferBytes = 1 << 20

    private let path: String
    private var file: Int32?
    private var buffer: [UInt8] = []
    private var fileOffset = 0
    private var bufferOffset = 0

    init(directory: String) { path = directory + "/" + Self.name }

    deinit { if let file { close(file) } }

    func append(_ bytes: some Sequence<UInt8>) throws(RaftError) {
        buffer += bytes
        if buffer.count >= Self.bufferBytes { try flush() }
    }

    private func flush() throws(RaftError) {
        if file == nil {
            let opened = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
            guard opened >= 0 else { throw CleanShutdownMarker.failure("create", path) }
            unlink(path)
            file = opened
        }
        var done = 0
        while let file, done < buffer.count {
            let count = buffer.withUnsafeBytes { write(file, $0.baseAddress! + done, $0.count - done) }
            guard count >= 0 || errno == EINTR else { throw CleanShutdownMarker.failure("write", path) }
            done += max(0, count)
        }
        buffer.removeAll(keepingCapacity: true)
    }

    /// Ends the writing.
    func rewind() throws(RaftError) { if file != nil { try flush() } }

    /// Calls `body` with the next bytes.
    func take<Result>(_ count: Int, _ body: (Bytes) throws -> Result) throws -> Result {
        while buffer.count - bufferOffset < count {
            var more = [UInt8](repeating: 0, count: Self.bufferBytes)
            let found = more.withUnsafeMutableBytes { pread(file ?? -1, $0.baseAddress, $0.count, off_t(fileOffset)) }
            guard found > 0 else { throw CleanShutdownMarker.failure("read", path, found == 0 ? EIO : errno) }
            fileOffset += found
            buffer.removeFirst(bufferOffset)
            buffer += more.prefix(found)
            bufferOffset = 0
        }
        defer { bufferOffset += count }
        return try buffer.withUnsafeBytes { try body(Bytes(rebasing: $0[bufferOffset..<bufferOffset + count])) }
    }
}
