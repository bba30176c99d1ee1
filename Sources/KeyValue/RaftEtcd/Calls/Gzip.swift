internal import RaftPlatform

/// Expands requests with the system's zlib. It is opened at run time, so that nobody needs its headers to build.
struct Gzip: Sendable {
    static let shared = Gzip()

    private typealias Begin = @convention(c) (UnsafeMutableRawPointer?, Int32, UnsafePointer<CChar>?, Int32) -> Int32
    private typealias Inflate = @convention(c) (UnsafeMutableRawPointer?, Int32) -> Int32
    private typealias End = @convention(c) (UnsafeMutableRawPointer?) -> Int32

    private let begin: Begin
    private let inflate: Inflate
    private let end: End

    private init?() {
        guard MemoryLayout<Int>.size == 8, let library = raft_open_library("z", 1),
            let begin = dlsym(library, "inflateInit2_"), let inflate = dlsym(library, "inflate"),
            let end = dlsym(library, "inflateEnd")
        else { return nil }
        self.begin = unsafeBitCast(begin, to: Begin.self)
        self.inflate = unsafeBitCast(inflate, to: Inflate.self)
        self.end = unsafeBitCast(end, to: End.self)
    }

    /// Returns exactly `count` bytes, or nil if `bytes` do not decompress to that size.
    func expanded(_ bytes: UnsafeRawBufferPointer, to count: Int) -> [UInt8]? {
        // A z_stream has 14 words, and zlib checks that. It begins with next_in, avail_in, total_in, next_out, avail_out.
        let stream = UnsafeMutableRawBufferPointer.allocate(byteCount: 14 * 8, alignment: 8)
        defer { stream.deallocate() }
        stream.initializeMemory(as: UInt8.self, repeating: 0)
        let (gzipWindow, finish, streamEnd): (Int32, Int32, Int32) = (15 + 16, 4, 1)
        guard begin(stream.baseAddress, gzipWindow, "1", Int32(stream.count)) == 0 else { return nil }
        defer { _ = end(stream.baseAddress) }
        var result = [UInt8](repeating: 0, count: count + 1)
        let code = result.withUnsafeMutableBytes { room in
            stream.storeBytes(of: bytes.baseAddress, toByteOffset: 0, as: UnsafeRawPointer?.self)
            stream.storeBytes(of: UInt32(bytes.count), toByteOffset: 8, as: UInt32.self)
            stream.storeBytes(of: room.baseAddress, toByteOffset: 24, as: UnsafeMutableRawPointer?.self)
            stream.storeBytes(of: UInt32(room.count), toByteOffset: 32, as: UInt32.self)
            return inflate(stream.baseAddress, finish)
        }
        let left = (stream.load(fromByteOffset: 8, as: UInt32.self), stream.load(fromByteOffset: 32, as: UInt32.self))
        guard code == streamEnd, left == (0, 1) else { return nil }
        result.removeLast()
        return result
    }
}
