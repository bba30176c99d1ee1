internal import RaftPlatform

/// Provides standard input as a file, for input that must be read more than once or from its end.
enum StandardInputFile {
    /// Returns a path from which all of standard input can be read.
    ///
    /// Input from a pipe is copied to an unlinked file, which disappears with the process however that ends.
    ///
    /// - Parameter data: the directory that the command will write. The copy is made beside it, or beside its nearest
    ///   existing parent, since that file system must have room for the data anyway.
    static func path(besides data: String) throws(Failure) -> String {
        var status = stat()
        // Root's shell may have opened a file that this user cannot open again.
        if fstat(0, &status) == 0, status.st_mode & S_IFMT == S_IFREG, access("/dev/fd/0", R_OK) == 0 {
            return "/dev/fd/0"
        }
        let (file, directory) = try unlinkedFile(besides: data)
        var chunk = [UInt8](repeating: 0, count: 1 << 18)
        while true {
            let count = read(0, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw .system("read", "standard input") }
            if count == 0 { return "/dev/fd/\(file)" }
            var rest = chunk[..<count]
            while !rest.isEmpty {
                let written = rest.withUnsafeBytes { write(file, $0.baseAddress, $0.count) }
                if written < 0, errno == EINTR { continue }
                guard written > 0 else { throw .system("keep standard input in", directory) }
                rest = rest.dropFirst(written)
            }
        }
    }

    /// Creates a file without a name beside `data`, or beside its nearest existing parent.
    static func unlinkedFile(besides data: String) throws(Failure) -> (file: Int32, directory: String) {
        var directory = data[...]
        repeat {
            directory = directory.lastIndex(of: "/").map { directory[..<$0] } ?? "."
            if directory.isEmpty { directory = "/" }
        } while access(String(directory), F_OK) != 0 && directory != "/" && directory != "."
        var template = Array("\(directory)/.standard-input-XXXXXX".utf8CString)
        let file = mkstemp(&template)
        guard file >= 0 else { throw .system("make a file in", String(directory)) }
        _ = fcntl(file, F_SETFD, FD_CLOEXEC)
        unlink(template)
        return (file, String(directory))
    }
}
