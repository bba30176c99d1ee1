import Foundation
import Raft
import RaftStorage
import TestSupport
import Testing

@testable import RaftProcess

@Suite("The folder with regular backups")
struct BackupFolderTests {
    private let directory: TemporaryDirectory
    private let store = MemorySnapshotStore()
    private let folder: BackupFolder

    init() throws {
        directory = try TemporaryDirectory()
        folder = BackupFolder(path: directory.path, cluster: "prod", node: 2, space: { _ in nil })
    }

    /// A snapshot that ends with an entry.
    static func snapshot(_ store: MemorySnapshotStore, through index: UInt64) throws -> any SnapshotReader {
        let state = (0..<200_000).map { UInt8(truncatingIfNeeded: $0 &* Int(index)) }
        let id = SnapshotID(builder: Incarnation(rawValue: 5), number: index)
        let writer = try store.begin(.own)
        try writer.write(state[...])
        try writer.commit(
            SnapshotManifest(
                id: id, last: LogID(term: 3, index: LogIndex(index)),
                configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")]),
                configurationID: LogID(term: 0, index: 1), bootstrap: 9, byteCount: UInt64(state.count),
                checksum: SnapshotChecksum.of(state[...])))
        return try store.reader(of: id)
    }

    private func names() throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: directory.path).sorted()
    }

    private func write(_ index: UInt64, at time: Int64) throws -> BackupFolder.Backup {
        try folder.write(SnapshotSource(Self.snapshot(store, through: index)), at: time) { () throws(RaftError) in }
    }

    @Test("A backup has the whole snapshot, and a name with its time")
    func writes() throws {
        let backup = try write(7, at: 1_797_781_035)
        #expect(backup.name == "prod-20261220T153715Z.snapshot")
        #expect(try names() == [backup.name])
        #expect(try folder.contents().complete == [backup] && backup.index == 7)
        var saved = SnapshotContents(try SavedSnapshot(directory.file(backup.name)).reader)
        var original = SnapshotContents(try Self.snapshot(store, through: 7))
        #expect(try saved.all() == original.all())
    }

    @Test("Two backups of one second get different names")
    func sameSecond() throws {
        let backups = try [write(7, at: 1_797_781_035), write(8, at: 1_797_781_035)]
        #expect(try folder.contents().complete == backups && backups[1].name == "prod-20261220T153716Z.snapshot")
    }

    @Test("A file whose name has numerals of another script is no backup")
    func numerals() throws {
        try Data().write(to: URL(filePath: directory.file("prod-\u{5146}0261220T153715Z.snapshot")))
        let (complete, damaged) = try folder.contents()
        #expect(complete.isEmpty && damaged.isEmpty)
    }

    @Test("A backup that cannot be read back as it was written leaves nothing behind", arguments: [nil, ["base64"]])
    func verifies(encryption: [String]?) throws {
        let old = try write(7, at: 1000)
        var lying = folder
        lying.encryption = encryption
        lying.fileSystem = ForgetfulFileSystem()
        let error = #expect(throws: RaftError.self) {
            try lying.write(SnapshotSource(Self.snapshot(store, through: 8)), at: 2000) { () throws(RaftError) in }
        }
        #expect(error?.code == .corrupt)
        #expect(try names() == [old.name])
    }

    @Test("An interrupted backup leaves nothing behind, and what a crash has left is removed")
    func interrupted() throws {
        let stop = RaftError(.stopped, "the node is stopping")
        #expect(throws: stop) {
            try folder.write(SnapshotSource(Self.snapshot(store, through: 7)), at: 1000) { () throws(RaftError) in
                throw stop
            }
        }
        #expect(try names() == [])
        let name = BackupFolder.name("prod", 1000)
        let left = ["\(name).node-2", "\(name).node-2.tmp"]
        let others = ["\(name).node-20", "\(name).node-3.tmp", "staging-\(name).node-2.tmp"]
        for name in left + others { try Data().write(to: URL(filePath: directory.file(name))) }
        try folder.removeIncomplete()
        #expect(try names() == others.sorted())
    }

    @Test("Only the newest backups of this cluster stay, by their state and not by the clock")
    func prunes() throws {
        // The clock was wrong when the oldest state was saved.
        let future = try write(5, at: 4_000_000_000)
        let older = try write(6, at: 1000)
        let newest = try write(7, at: 2000)
        let others = ["staging-20261220T153715Z.snapshot", "prod-notes.snapshot", "prod-20261399T153715Z.snapshot"]
        for name in others { try Data([1]).write(to: URL(filePath: directory.file(name))) }
        #expect(try folder.contents().complete == [future, older, newest])
        try folder.prune(keeping: 2)
        #expect(try names() == ([older.name, newest.name] + others).sorted())
        try folder.prune(keeping: 2)
        #expect(try folder.contents().complete.count == 2)
    }

    @Test("A new backup stays beside those of an earlier cluster with a longer log")
    func sparesNew() throws {
        let (old, new) = (try write(90, at: 1000), try write(7, at: 2000))
        try folder.prune(keeping: 1, and: new)
        #expect(try names() == [old.name, new.name])
    }

    @Test("A cluster that was restored to lower indexes keeps as many backups as before")
    func afterRestore() throws {
        var backups: [BackupFolder.Backup] = []
        for index: UInt64 in [90, 91, 5, 6, 7] {
            backups.append(try write(index, at: Int64(1000 + backups.count)))
            try folder.prune(keeping: 2, and: backups.last)
        }
        #expect(try names() == [0, 1, 3, 4].map { backups[$0].name })
    }

    @Test("Hosts remove no backup of an earlier or a later generation")
    func otherGenerations() throws {
        var drill = folder
        drill.isCurrent = { (10..<20).contains($0.index.rawValue) }
        let backups = try [1, 2, 11, 12, 21, 22].map { (index: UInt64) in try write(index, at: Int64(index)) }
        try drill.prune(keeping: 1, and: backups[3])
        #expect(try folder.contents().complete.map(\.index) == [1, 2, 12, 21, 22])
    }

    @Test("An encrypted backup is removed only if its name says that it is this cluster's")
    func owners() throws {
        var own = folder
        own.isCurrent = { $0.owner == 0x1F }
        let parts = ["1", "00000000000000aa-2", "000000000000001f-3", "000000000000001f-4"]
        let all = parts.map { "prod-20261220T153715Z-\($0)-1.snapshot.enc" }
        for name in all { try Data([1]).write(to: URL(filePath: directory.file(name))) }
        #expect(try own.contents().complete.map(\.owner) == [nil, 0xAA, 0x1F, 0x1F])
        try own.prune(keeping: 1)
        #expect(try names() == [all[0], all[1], all[3]].sorted())
    }

    @Test("A damaged backup does not count, and is not removed")
    func damaged() throws {
        let old = try write(6, at: 1000)
        let bad = try write(7, at: 2000)
        try Data([1, 2, 3]).write(to: URL(filePath: directory.file(bad.name)))
        let contents = try folder.contents()
        #expect(contents.complete == [old] && contents.damaged.count == 1)
        try folder.prune(keeping: 1)
        #expect(try names() == [old.name, bad.name])
    }

    @Test("A backup is not begun if it would fill the disk")
    func space() throws {
        func write(withFree byteCount: UInt64) throws {
            var folder = folder
            folder.space = { _ in DiskSpace(byteCount: 10_000_000, freeByteCount: byteCount) }
            _ = try folder.write(SnapshotSource(Self.snapshot(store, through: 7)), at: 1000) { () throws(RaftError) in }
        }
        let error = #expect(throws: RaftError.self) { try write(withFree: 1_199_999) }
        #expect(error?.code == .outOfSpace && error?.message.contains("1000000 must stay free") == true)
        #expect(try names() == [])
        try write(withFree: 1_200_000)
        #expect(try names().count == 1)
    }

    @Test("A missing folder is reported, and not created")
    func missing() {
        let missing = BackupFolder(path: directory.file("none"), cluster: "prod", node: 2)
        let error = #expect(throws: RaftError.self) { try missing.contents() }
        #expect(error?.message.contains("there is no folder \(directory.file("none"))") == true)
    }
}

/// A file system that changes one byte of each larger write.
private struct ForgetfulFileSystem: StorageFileSystem {
    private let base = POSIXFileSystem()
    var processID: Int { base.processID }
    func kind(of path: String) throws(RaftError) -> FileKind? { try base.kind(of: path) }
    func rename(_ path: String, to newPath: String) throws(RaftError) { try base.rename(path, to: newPath) }
    func remove(_ path: String) throws(RaftError) { try base.remove(path) }
    func list(_ directory: String) throws(RaftError) -> [String] { try base.list(directory) }
    func makeDirectory(_ path: String) throws(RaftError) { try base.makeDirectory(path) }
    func syncDirectory(_ path: String) throws(RaftError) { try base.syncDirectory(path) }
    func open(_ path: String, _ mode: OpenMode) throws(RaftError) -> any StorageFile {
        File(try base.open(path, mode))
    }

    private final class File: StorageFile {
        private let base: any StorageFile
        init(_ base: any StorageFile) { self.base = base }
        var path: String { base.path }
        func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(RaftError) -> Int {
            try base.read(into: buffer, at: offset)
        }
        func write(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(RaftError) {
            var bytes = Array(bytes)
            if bytes.count > 1000 { bytes[999] ^= 1 }
            try base.write(bytes, at: offset)
        }
        func size() throws(RaftError) -> Int { try base.size() }
        func sync() throws(RaftError) { try base.sync() }
        func tryLock() throws(RaftError) -> Bool { try base.tryLock() }
        func close() { base.close() }
    }
}
