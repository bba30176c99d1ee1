internal import Raft
internal import RaftPlatform

/// A file that holds disk space for the commands that are already in the log when the disk becomes full, and for starts.
///
/// It shrinks in small steps, so that other programs get little of it. While it is not whole, the node refuses new commands.
/// Work that is no command gets it only within ``limiting(to:_:)``.
final class SpaceReserve {
    static let name = "reserve"
    private static let stepBytes = 64 << 10
    /// What commands leave for starts.
    private static let startBytes = 4 * stepBytes

    private let path: String
    private let files: StateFiles
    private var byteCount = 0
    /// How much the running work may still take; nil if it may take all.
    private var allowedBytes: Int?
    /// Why the reserve is not whole; nil if it is.
    private(set) var shortage: RaftError? {
        didSet { if (shortage == nil) != (oldValue == nil) { onChange?(shortage) } }
    }
    var onChange: (@Sendable (RaftError?) -> Void)?

    init(directory: String) {
        path = directory + "/" + Self.name
        files = StateFiles(directory: directory)
    }

    var heldBytes: Int {
        var status = stat()
        return stat(path, &status) == 0 ? Int(status.st_size) : 0
    }

    /// What commands can still write: the rest of the reserve, and the free space.
    var spareBytes: Int {
        var disk = statvfs()
        let free = statvfs(path, &disk) == 0 ? min(Double(disk.f_bavail) * Double(disk.f_frsize), 1e15) : 0
        return max(heldBytes - Self.startBytes, 0) + Int(free)
    }

    /// Sets the size, and takes the space if it can.
    func hold(_ byteCount: Int) {
        self.byteCount = byteCount + Self.startBytes
        refill()
    }

    /// Takes what is missing, if that leaves half as much as the reserve free. Otherwise the disk counts as full.
    func refill() {
        let missing = byteCount - heldBytes
        guard missing > 0 else {
            shortage = nil
            return
        }
        let file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { return }
        defer { close(file) }
        var disk = statvfs()
        guard fstatvfs(file, &disk) == 0 else { return }
        // Some file systems tell no size.
        let hasRoom =
            disk.f_blocks == 0 || Double(disk.f_bavail) * Double(disk.f_frsize) >= Double(missing + byteCount / 2)
        do throws(RaftError) {
            guard hasRoom else { throw fullDisk }
            try IndexFile.allocate(file, byteCount)
            shortage = nil
        } catch {
            if error.code == .outOfSpace { shortage = fullDisk }
        }
    }

    private var fullDisk: RaftError {
        RaftError(
            .outOfSpace,
            "no space is left to keep \(byteCount) bytes in \(path) for the commands in the log; it accepts compactions, and deletes of as many bytes as fit into half of what is left there"
        )
    }

    /// Gives up space before the state is opened.
    func shrink(by count: Int) {
        let held = heldBytes
        if held > Self.startBytes { _ = truncate(path, off_t(max(held - count - Self.stepBytes, Self.startBytes))) }
    }

    /// Runs work that may take about `byteCount` of the reserve, and subtracts what it has taken.
    func limiting<Result>(to byteCount: inout Int, _ work: () throws -> Result) rethrows -> Result {
        let outer = exchange(&allowedBytes, with: byteCount)
        defer { byteCount = exchange(&allowedBytes, with: outer) ?? 0 }
        return try work()
    }

    /// Runs work that gets nothing of the reserve.
    func withholding<Result>(_ work: () throws -> Result) rethrows -> Result {
        var byteCount = 0
        return try limiting(to: &byteCount, work)
    }

    /// - Returns: whether there was space to give up.
    func release() -> Bool {
        if let allowed = allowedBytes {
            guard allowed > 0 else { return false }
            allowedBytes = allowed - Self.stepBytes
        }
        return release(downTo: Self.startBytes)
    }

    private func release(downTo least: Int) -> Bool {
        // The state of an older version is a cache, too, of the verified snapshot and log that are being applied.
        if files.hasOlderState, (try? files.removeOlderState()) != nil { return true }
        let held = heldBytes
        shortage = fullDisk
        return held > least && truncate(path, off_t(max(held - Self.stepBytes, least))) == 0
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

    /// Runs a step of a start, and repeats it with any of the reserved space if the disk is full.
    func starting<Result>(_ step: () throws -> Result) throws -> Result {
        while true {
            do { return try step() } catch let error as RaftError where error.code == .outOfSpace {
                guard release(downTo: 0) else { throw error }
            }
        }
    }
}
