internal import CLMDB
internal import Raft
internal import RaftPlatform

/// The file that records whether the state beside it can be trusted.
///
/// The state is written without syncing, so only the page cache has all of it. The page cache survives the end of the
/// process, but not a power cut, nor the unmounting of a file system that failed to write. And LMDB does not detect
/// damaged pages; it crashes on them. So the marker records on which mount the state was last written, whether it was
/// synced after that, and how many starts since then have not ended with a clean shutdown.
///
/// The file has one of these forms:
///
///     raft-key-value LAYOUT clean MOUNT
///     raft-key-value LAYOUT open MOUNT STARTS
///     raft-key-value LAYOUT damaged MOUNT APPLIED
///
/// The word `journal` follows if the index may have a ``LocationJournal``. Releases before 0.6.0 would overlook that, and
/// serve replaced values. They do not accept a marker with a further word, and so rebuild the state.
struct CleanShutdownMarker {
    private enum State: Equatable {
        /// The state is in use, or was when the process ended. `starts` counts the starts in a row without a clean
        /// shutdown, including the current one.
        case open(starts: Int)
        /// The state was synced, and not written afterwards.
        case clean
        /// A checksum has failed, when the state had applied this entry.
        case damaged(applied: UInt64)
    }

    /// The layout of the state's database. A state of another layout is rebuilt.
    static let layout = "6"
    static let name = "index.mark"
    /// After this many starts without a clean shutdown, the state is discarded, since it may be the cause.
    static let maximumStarts = 2
    /// The constant size of the file. So it can be rewritten on a full disk, and it fits into one sector, which a crash
    /// leaves either old or new.
    private static let byteCount = 256

    let directory: String
    /// Identifies the mount and the boot of the operating system. If it is nil (unknown), only a clean state is
    /// trusted.
    let mountID: String?

    private var path: String { directory + "/" + Self.name }

    /// The reason why the state must not be used; nil if it can be: it is clean, or was left open on this same mount.
    ///
    /// - Parameters:
    ///   - asksKernel: whether to ask for failed writes, which the kernel reports only once.
    ///   - countsStarts: whether repeated crashes are a reason. They are only a suspicion.
    func refusal(asksKernel: Bool = true, countsStarts: Bool = true) -> String? {
        guard let (state, mount) = read() else {
            return "the key-value state was incomplete, or was left open by another version"
        }
        if case .damaged = state { return "the key-value state was damaged" }
        if let (format, size) = PageSeals.layout(ofIndex: directory + "/" + IndexFile.name) {
            guard format == LMDBLibrary.loaded.format.version else {
                return
                    "the key-value state was written by \(LMDBLibrary.name(ofFormat: format)), but this process has loaded \(LMDBLibrary.loaded)"
            }
            // The checks find the start of a page by rounding an address, and a mapping is aligned only to this machine's pages.
            guard size == PageSeals.pageBytes else {
                return "the key-value state has pages of \(size) bytes, but this machine needs \(PageSeals.pageBytes)"
            }
        }
        guard case .open(let starts) = state else { return nil }
        guard let mountID else {
            return
                "the key-value state was left open, and this system does not tell whether the machine restarted or the file system was unmounted since"
        }
        guard mount == mountID else {
            return "the machine restarted, or the file system was unmounted, before the key-value state was synced"
        }
        if asksKernel, hasLostWrites() {
            remove()
            return "some of the key-value state could not be written to the disk"
        }
        guard starts < Self.maximumStarts || !countsStarts else {
            return "the last \(starts) starts ended without a clean shutdown, and the key-value state may be the cause"
        }
        return nil
    }

    /// The last entry that a damaged state had applied; nil if it is not known to be damaged.
    var damagedAt: UInt64? { if case .damaged(let applied)? = read()?.0 { applied } else { nil } }

    private func read() -> (State, mount: Substring)? {
        guard let bytes = try? Self.read(path, maximumBytes: 4096) else { return nil }
        var words = String(decoding: bytes, as: UTF8.self).split(whereSeparator: { $0 == " " || $0 == "\n" })
        if words.last == "journal" { words.removeLast() }
        guard words.count >= 4, words[0] == "raft-key-value", words[1] == Self.layout else { return nil }
        switch (words[2], words.count) {
        case ("clean", 4): return (.clean, words[3])
        case ("damaged", 5): return UInt64(words[4]).map { (.damaged(applied: $0), words[3]) }
        case ("open", 5): return UInt32(words[4]).map { (.open(starts: Int($0)), words[3]) }
        default: return nil
        }
    }

    /// Whether the kernel has failed to write the index back after the process ended. It reports such an error to the
    /// next process that opens and syncs the file. Lost records are noticed by their checksums.
    private func hasLostWrites() -> Bool {
        let file = open(directory + "/" + IndexFile.name, O_RDWR | O_CLOEXEC)
        guard file >= 0 else { return false }
        defer { close(file) }
        return raft_write_back(file, 0, 1) < 0
    }

    /// Records that the state is in use. The record is durable when this returns.
    func writeOpen() throws(RaftError) {
        var before = 0
        if case .open(let starts)? = read()?.0 { before = starts }
        try write("open \(mountID ?? "unknown") \(before + 1) journal")
    }

    /// Runs a start that writes nothing to the state unless it succeeds. One that fails for lack of room leaves the marker as
    /// it was, because the state is not the cause.
    func opening<Result>(_ start: () throws -> Result) throws -> Result {
        let before = try? Self.read(path, maximumBytes: Self.byteCount)
        try writeOpen()
        do { return try start() } catch let error as RaftError where error.code == .outOfSpace {
            if let before { try? write(before) }
            throw error
        }
    }

    /// Forgets earlier crashes. It needs no sync, and must not bring back a marker that another thread has removed.
    func forgetCrashes(isRunning: Bool = true) {
        let count = isRunning ? 1 : 0
        guard case (.open(let starts), let mount)? = read(), starts > count else { return }
        let bytes = Self.bytes("open \(mount) \(count) journal")
        let file = open(path, O_WRONLY | O_CLOEXEC)
        guard file >= 0 else { return }
        _ = pwrite(file, bytes, bytes.count, 0)
        close(file)
    }

    /// Records that the state is synced. The record is durable when this returns.
    func writeClean(hasJournal: Bool) throws(RaftError) {
        try write("clean \(mountID ?? "unknown")" + (hasJournal ? " journal" : ""))
    }

    /// Makes the next start rebuild the state, and tells it why.
    func writeDamaged(applied: UInt64) {
        do { try write("damaged \(mountID ?? "unknown") \(applied)") } catch { remove() }
    }

    private static func bytes(_ text: String) -> [UInt8] {
        let bytes = Array("raft-key-value \(layout) \(text)\n".utf8)
        return bytes + [UInt8](repeating: UInt8(ascii: " "), count: max(0, byteCount - bytes.count))
    }

    private func write(_ text: String) throws(RaftError) { try write(Self.bytes(text)) }

    private func write(_ bytes: [UInt8]) throws(RaftError) {
        let file = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw Self.failure("open", path) }
        let isDurable = pwrite(file, bytes, bytes.count, 0) == bytes.count && raft_sync(file) == 0
        let code = errno
        close(file)
        guard isDurable else { throw Self.failure("write", path, code) }
        try Self.syncDirectory(directory)
    }

    /// Marks the state as unusable: the next start rebuilds it.
    func remove() { unlink(path) }

    /// Identifies the mount of `path` and the boot of the operating system.
    static func currentMountID(of path: String) -> String? {
        guard raft_has(RAFT_MOUNT_ID), let bytes = try? read("/proc/sys/kernel/random/boot_id", maximumBytes: 128),
            let boot = String(decoding: bytes, as: UTF8.self).split(separator: "\n").first
        else { return nil }
        return withUnsafeTemporaryAllocation(of: CChar.self, capacity: 64) { text in
            guard raft_mounted_file_system(path, text.baseAddress, text.count) == 0 else { return nil }
            return "\(boot)/\(String(cString: text.baseAddress!))"
        }
    }

    static func syncDirectory(_ path: String) throws(RaftError) {
        let directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard directory >= 0 else { throw failure("open", path) }
        defer { close(directory) }
        guard raft_sync(directory) == 0 else { throw failure("sync", path) }
    }

    static func failure(_ action: String, _ path: String, _ code: Int32 = errno) -> RaftError {
        RaftError(
            code == ENOSPC || code == EDQUOT ? .outOfSpace : .storage,
            "cannot \(action) \(path): \(String(cString: strerror(code)))")
    }

    private static func read(_ path: String, maximumBytes: Int) throws(RaftError) -> [UInt8] {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw failure("open", path) }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: maximumBytes)
        let count = bytes.withUnsafeMutableBytes { readBytes(file, $0.baseAddress, maximumBytes) }
        guard count >= 0 else { throw failure("read", path) }
        return Array(bytes.prefix(count))
    }
}

// The system call, under a name that the methods above do not shadow.
private func readBytes(_ file: Int32, _ bytes: UnsafeMutableRawPointer?, _ count: Int) -> Int {
    read(file, bytes, count)
}
