import Raft
import RaftSimulation
import Testing

@testable import RaftStorage

@Suite("The lock of a data directory")
struct DirectoryLockTests {
    private let disk = SimulatedFileSystem()

    private func expectInUse() {
        let refusal = error(.wrongDirectory) { try openDirectory(disk).close() }
        #expect(refusal?.message.contains("this one") == true)
    }

    @Test("A directory that is closed before its log stays locked until the log is closed")
    func log() throws {
        let store = try OpenLog(disk)
        store.directory.close()
        expectInUse()
        try store.log.write([.append(entries(1, term: 1, sizes: [10]))])
        store.log.close()
        let again = try OpenLog(disk)
        #expect(again.recovered.last == LogID(term: 1, index: 1))
        again.close()
    }

    @Test("A log that is opened after its directory was closed takes the lock again, or is refused")
    func lateLog() throws {
        let directory = try openDirectory(disk)
        let log = try SegmentedLog(directory: directory)
        directory.close()
        let other = try openDirectory(disk)
        _ = error(.wrongDirectory) { _ = try log.open() }
        other.close()
        let late = try SegmentedLog(directory: directory)
        _ = try late.open()
        expectInUse()
        late.close()
        try openDirectory(disk).close()
    }

    @Test("A snapshot that is being written keeps the directory locked until it is finished")
    func snapshot() throws {
        let directory = try openDirectory(disk)
        let snapshots = SnapshotDirectory(directory: directory)
        _ = try snapshots.open()
        let writer = try snapshots.begin(.own)
        directory.close()
        expectInUse()
        writer.abandon()
        let other = try openDirectory(disk)
        _ = error(.wrongDirectory) { _ = try snapshots.begin(.own) }
        _ = error(.wrongDirectory) { try snapshots.prune(endingBefore: 9) }
        other.close()
    }

    @Test("Known peers are not written once another node has opened the directory")
    func peers() throws {
        let directory = try openDirectory(disk)
        let peers = try directory.peers()
        directory.close()
        try peers.remember(Incarnation(rawValue: 5), of: 2)
        let other = try openDirectory(disk)
        _ = error(.wrongDirectory) { try peers.remember(Incarnation(rawValue: 6), of: 3) }
        #expect(peers.incarnation(of: 3) == nil)
        #expect(try other.peers().incarnation(of: 2) == Incarnation(rawValue: 5))
        other.close()
    }

    @Test("A node starts even if its lock file cannot be rewritten, and then no holder is named")
    func full() throws {
        try openDirectory(disk).close()
        let directory = try openDirectory(FullLockFile(disk))
        let refusal = error(.wrongDirectory) { try openDirectory(disk).close() }
        #expect(refusal?.message.contains("in use by another process") == true)
        directory.close()
        try openDirectory(disk).close()
    }
}

/// Some file systems need free space even to rewrite a file. This one has none for the lock file.
private final class FullLockFile: ForwardingFileSystem, @unchecked Sendable {
    override func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> any StorageFile {
        let file = try super.open(path, mode)
        return path.hasSuffix("/lock") ? FullFile(file) : file
    }
}

private final class FullFile: StorageFile {
    private let base: any StorageFile
    init(_ base: any StorageFile) { self.base = base }

    var path: String { base.path }
    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(RaftError) -> Int {
        try base.read(into: buffer, at: offset)
    }
    func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(RaftError) {
        throw RaftError(.outOfSpace, "cannot write \(path): No space left on device")
    }
    func size() throws(RaftError) -> Int { try base.size() }
    func sync() throws(RaftError) { try base.sync() }
    func tryLock() throws(RaftError) -> Bool { try base.tryLock() }
    func close() { base.close() }
}
