internal import Raft
internal import RaftPlatform

/// A temporary directory for one run. It is in memory if possible, because nothing in it must outlive the run.
struct ScratchDirectory {
    let path: String

    init() throws {
        let temporary = getenv("TMPDIR").map { String(cString: $0) } ?? "/tmp"
        for parent in ["/dev/shm", temporary] {
            var template = Array("\(parent)/raft-simulate-XXXXXX".utf8CString)
            if let made = mkdtemp(&template) {
                path = String(cString: made)
                return
            }
        }
        throw RaftError(.storage, "cannot create a directory in \(temporary): \(String(cString: strerror(errno)))")
    }

    /// Removes the directory. Its content must have been removed.
    func remove() { rmdir(path) }
}
