internal import FoundationEssentials
internal import Glibc

/// Reads files with system calls. Foundation's `FileHandle` would link 40 MB of locale data into the program.
enum PlainFile {
    /// All bytes from `offset` on, or nil when the file cannot be read.
    static func contents(_ path: String, from offset: Int64) -> Data? {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        guard lseek(file, off_t(offset), SEEK_SET) >= 0 else { return nil }
        var bytes = Data()
        var chunk = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let count = read(file, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { return nil }
            if count == 0 { return bytes }
            bytes.append(contentsOf: chunk[..<count])
        }
    }

    /// The path of this executable, or nil without /proc.
    static var ofThisProgram: String? {
        try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
    }
}
