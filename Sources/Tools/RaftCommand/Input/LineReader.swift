internal import RaftPlatform

/// Reads standard input line by line, as ``SavedText``. Holds about one line in memory.
struct LineReader {
    private var bytes: [UInt8] = []
    /// The position in `bytes` where the next line begins.
    private var start = 0
    private var isAtEnd = false
    /// Nil until the first bytes have arrived.
    private var format: (mark: [UInt8], lineFeed: [UInt8])?
    private let file: Int32
    private let maximumBytes: Int

    /// - Parameter maximumBytes: the longest accepted line. The default is far more than the longest key and value
    ///   take.
    init(file: Int32 = 0, maximumBytes: Int = 16 << 20) {
        self.file = file
        self.maximumBytes = maximumBytes
    }

    /// Returns the next line as UTF-8 without its line feed, or nil at the end of the input.
    mutating func next() throws(Failure) -> [UInt8]? {
        let (mark, lineFeed) = try readFormat()
        let width = lineFeed.count
        var searched = start
        while true {
            while searched + width <= bytes.count {
                if bytes[searched] == lineFeed[0], bytes[searched + width - 1] == lineFeed[width - 1] {
                    defer { start = searched + width }
                    return SavedText.utf8(mark + bytes[start..<searched])
                }
                searched += width
            }
            if isAtEnd {
                defer { start = bytes.count }
                return start == bytes.count ? nil : SavedText.utf8(mark + bytes[start...])
            }
            bytes.removeSubrange(..<start)
            searched -= start
            start = 0
            guard bytes.count <= maximumBytes else {
                throw Failure(
                    .refused,
                    "a line of standard input has more than \(maximumBytes) bytes, too many for a key and its value")
            }
            try readMore()
        }
    }

    private mutating func readFormat() throws(Failure) -> (mark: [UInt8], lineFeed: [UInt8]) {
        if let format { return format }
        while bytes.count < 2, !isAtEnd { try readMore() }
        let found = SavedText.lineFormat(ofTextBeginningWith: bytes)
        format = found
        start = found.mark.count
        return found
    }

    private mutating func readMore() throws(Failure) {
        var chunk = [UInt8](repeating: 0, count: 65_536)
        let count = read(file, &chunk, chunk.count)
        if count < 0, errno == EINTR { return }
        guard count >= 0 else { throw .system("read", "standard input") }
        isAtEnd = count == 0
        bytes += chunk[..<count]
    }
}
