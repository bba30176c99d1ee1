internal import RaftPlatform

#if canImport(FoundationEssentials)
    package import FoundationEssentials
#else
    package import Foundation
#endif

/// Reads and writes files with system calls. Foundation's `FileHandle` would link 40 MB of locale data into the program.
package enum PlainFile {
    /// All bytes from `offset` on, or nil when the file cannot be read.
    package static func contents(_ path: String, from offset: Int64) -> Data? {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        // A pipe, such as `<(command)`, cannot seek.
        guard offset == 0 || lseek(file, off_t(offset), SEEK_SET) >= 0 else { return nil }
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

    static func absolute(_ path: String) -> String { URL(fileURLWithPath: path).standardizedFileURL.path }

    static func bytes(_ path: String) throws(Failure) -> [UInt8] {
        guard let bytes = contents(path, from: 0) else { throw .system("read", path) }
        return Array(bytes)
    }

    package static func text(_ path: String) throws(Failure) -> String { SavedText.repairedText(try bytes(path)) }

    /// Nil if there is no such file.
    static func optionalText(_ path: String) throws(Failure) -> String? {
        access(path, F_OK) == 0 ? try text(path) : nil
    }

    /// Writes a file atomically and durably, with this mode whatever the umask is.
    static func replace(_ path: String, with text: String, mode: mode_t, owner: FileOwner? = nil) throws(Failure) {
        let draft = "\(path).new-\(getpid())"
        let file = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw .system("write", path) }
        defer {
            close(file)
            unlink(draft)
        }
        if let code = Console.write(file, Array(text.utf8)) { throw .system("write", path, code) }
        if let owner, fchown(file, owner.user, owner.group) != 0 { throw .system("change the owner of", path) }
        guard fchmod(file, mode) == 0, raft_sync(file) == 0 else { throw .system("write", path) }
        try move(draft, to: path)
    }

    /// Renames a file or folder durably.
    static func move(_ source: String, to path: String) throws(Failure) {
        guard rename(source, path) == 0 else { throw .system("write", path) }
        let folder = open(URL(fileURLWithPath: path).deletingLastPathComponent().path, O_RDONLY | O_CLOEXEC)
        guard folder >= 0 else { throw .system("open the folder of", path) }
        defer { close(folder) }
        guard raft_sync(folder) == 0 else { throw .system("sync the folder of", path) }
    }
}
