internal import Raft
internal import RaftPlatform

/// A file that holds disk space for the commands that are already in the log when the disk becomes full.
///
/// The log notices a full disk and refuses new commands, while a state that cannot write must wait.
final class SpaceReserve {
    static let name = "reserve"

    private let path: String
    private let files: StateFiles
    private let byteCount: Int
    private var isHeld = false

    init(directory: String, byteCount: Int) {
        path = directory + "/" + Self.name
        files = StateFiles(directory: directory)
        self.byteCount = byteCount
        refill()
    }

    /// Takes the space, if the disk has plenty.
    func refill() {
        guard !isHeld else { return }
        let file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { return }
        defer { close(file) }
        var (disk, status) = (statvfs(), stat())
        guard fstatvfs(file, &disk) == 0, fstat(file, &status) == 0 else { return }
        let hasRoom = Double(disk.f_bavail) * Double(disk.f_frsize) >= Double(4 * byteCount)
        isHeld = status.st_size >= byteCount || (hasRoom && raft_allocate(file, Int64(byteCount)) == 0)
    }

    /// - Returns: whether there was space to give up.
    func release() -> Bool {
        // The state of an older version is a cache, too, of the verified snapshot and log that are being applied.
        if files.hasOlderState, (try? files.removeOlderState()) != nil { return true }
        defer { isHeld = false }
        return isHeld && truncate(path, 0) == 0
    }

    /// Makes a system call, and repeats it with the reserved space if the disk is full.
    func retrying(_ action: StaticString, _ path: @autoclosure () -> String, _ call: () -> Int) throws(RaftError) -> Int
    {
        while true {
            let result = call()
            if result >= 0 { return result }
            let code = errno
            guard code == EINTR || ((code == ENOSPC || code == EDQUOT) && release()) else {
                throw CleanShutdownMarker.failure("\(action)", path(), code)
            }
        }
    }
}
