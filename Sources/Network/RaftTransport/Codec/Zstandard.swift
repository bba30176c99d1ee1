package import Raft
internal import RaftPlatform

/// Compresses entries for long ways, with the system's libzstd. It is opened at run time, so that nobody needs it to build or
/// to run a node; without it, entries are sent as they are. On Linux, its file is `libzstd.so.1`.
struct Zstandard: Sendable {
    static let shared = Zstandard()

    private typealias Compress =
        @convention(c) (UnsafeMutableRawPointer?, Int, UnsafeRawPointer?, Int, Int32) -> Int
    private typealias Expand = @convention(c) (UnsafeMutableRawPointer?, Int, UnsafeRawPointer?, Int) -> Int
    private typealias IsError = @convention(c) (Int) -> UInt32

    private let compress: Compress
    private let expand: Expand
    private let isError: IsError

    private init?() {
        guard let library = raft_open_library("zstd", 1), let compress = dlsym(library, "ZSTD_compress"),
            let expand = dlsym(library, "ZSTD_decompress"), let isError = dlsym(library, "ZSTD_isError")
        else { return nil }
        self.compress = unsafeBitCast(compress, to: Compress.self)
        self.expand = unsafeBitCast(expand, to: Expand.self)
        self.isError = unsafeBitCast(isError, to: IsError.self)
    }

    /// Returns the compressed bytes, or nil if they would save less than an eighth.
    func compressed(_ bytes: [UInt8]) -> [UInt8]? {
        guard !bytes.isEmpty else { return nil }
        let maximum = bytes.count - bytes.count / 8
        let result = [UInt8](unsafeUninitializedCapacity: maximum) { buffer, count in
            let size = bytes.withUnsafeBytes {
                // The fastest of the usual levels.
                compress(buffer.baseAddress, maximum, $0.baseAddress, $0.count, 1)
            }
            // Too little room is an error, too.
            count = isError(size) == 0 ? size : 0
        }
        return result.isEmpty ? nil : result
    }

    /// Returns exactly `count` bytes, or nil if `bytes` do not decompress to that size.
    func expanded(_ bytes: ArraySlice<UInt8>, to count: Int) -> [UInt8]? {
        guard count > 0 else { return [] }
        let result = [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
            let size = bytes.withUnsafeBytes { expand(buffer.baseAddress, count, $0.baseAddress, $0.count) }
            initialized = isError(size) == 0 ? size : 0
        }
        return result.count == count ? result : nil
    }
}

/// Decides which messages of one link are worth compressing: values that are compressed already, or random, are not.
struct CompressionGauge: Sendable {
    static let leastBytes = 512
    /// Large messages end a pause early. A failed attempt costs little beside sending this much.
    private static let longestPauseBytes = 4 << 20
    /// How many messages to send as they are after one that could not be compressed.
    private var skips = 0
    private var skippedBytes = 0
    private var nextSkips = 8

    mutating func isWorthTrying(_ byteCount: Int) -> Bool {
        guard byteCount >= Self.leastBytes else { return false }
        guard skips == 0 || skippedBytes >= Self.longestPauseBytes else {
            skips -= 1
            skippedBytes += byteCount
            return false
        }
        return true
    }

    mutating func note(hasSaved: Bool) {
        nextSkips = hasSaved ? 8 : min(nextSkips * 2, 256)
        skips = hasSaved ? 0 : nextSkips
        skippedBytes = 0
    }
}

extension TLSTransport {
    /// Says that a node with these settings would compress, but cannot; nil otherwise.
    package static func warning(for settings: Configuration) -> String? {
        guard settings.compressesForDistantMembers, Zstandard.shared == nil else { return nil }
        return "libzstd was not found, so nothing is compressed for distant members; install libzstd1 (Homebrew: zstd)"
    }
}
