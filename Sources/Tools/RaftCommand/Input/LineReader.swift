internal import RaftPlatform

/// Reads standard input line by line, as UTF-8 or as the UTF-16 that PowerShell writes. Holds about one line in memory.
struct LineReader {
    private var bytes: [UInt8] = []
    /// The position in `bytes` where the next line begins.
    private var start = 0
    private var isAtEnd = false
    private var text = TextDecoder()
    private let file: Int32
    private let maximumBytes: Int

    /// - Parameter maximumBytes: the longest accepted line. The default is far more than the longest key and value
    ///   take.
    init(file: Int32 = 0, maximumBytes: Int = 16 << 20) {
        self.file = file
        self.maximumBytes = maximumBytes
    }

    /// Returns the next line without its line end, or nil at the end of the input.
    mutating func next() throws(Failure) -> [UInt8]? {
        var searched = start
        while true {
            if let end = bytes[searched...].firstIndex(of: 10) {
                defer { start = end + 1 }
                return Array(bytes[start..<end])
            }
            if isAtEnd {
                defer { start = bytes.count }
                return start == bytes.count ? nil : Array(bytes[start...])
            }
            bytes.removeSubrange(..<start)
            start = 0
            searched = bytes.count
            guard bytes.count <= maximumBytes else {
                throw Failure(
                    .refused,
                    "a line of standard input has more than \(maximumBytes) bytes, too many for a key and its value")
            }
            var chunk = [UInt8](repeating: 0, count: 65_536)
            let count = read(file, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw .system("read", "standard input") }
            if count == 0 { isAtEnd = true }
            bytes += text.add(chunk[..<count], isLast: isAtEnd)
        }
    }
}
