import Raft
import RaftSimulation
import RaftStorage
import TestSupport
import Testing

@Suite("Checking a data directory without starting the node", .heavy)
struct DirectoryCheckTests {
    private static let snapshotFile = "/data/snapshots"

    /// A directory with a vote, thirty entries in several segments, two peers and a snapshot through entry 20.
    private static func prepare(entryCount: Int = 30, size: Int = 300, purging: Bool = false, snapshot: Bool = true)
        throws
        -> SimulatedFileSystem
    {
        let disk = SimulatedFileSystem()
        let store = try OpenLog(disk, segmentBytes: 4096)
        defer { store.close() }
        try store.log.write([.hardState(HardState(currentTerm: 2, votedFor: 3))])
        for index in 1...entryCount {
            try store.log.write([.append(entries(LogIndex(UInt64(index)), term: 2, sizes: [size]))])
        }
        let peers = try store.directory.peers()
        try peers.remember(Incarnation(rawValue: 5), of: 2)
        try peers.remember(Incarnation(rawValue: 6), of: 3)
        if snapshot {
            let state = [UInt8](repeating: 7, count: 100)
            let snapshots = SnapshotDirectory(directory: store.directory)
            _ = try snapshots.open()
            let writer = try snapshots.begin(.own)
            try writer.write(state[...])
            try writer.commit(
                SnapshotManifest(
                    id: SnapshotID(builder: Incarnation(rawValue: 5), number: 1), last: LogID(term: 2, index: 20),
                    configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")]),
                    configurationID: LogID(term: 2, index: 1), bootstrap: 9, byteCount: UInt64(state.count),
                    checksum: SnapshotChecksum.of(state[...])))
        }
        if purging { try store.log.write([.purge(through: LogID(term: 2, index: 20))]) }
        return disk
    }

    private static func states(_ check: DirectoryCheck) -> [String: DirectoryCheck.State] {
        Dictionary(check.findings.map { ($0.part, $0.state) }, uniquingKeysWith: { $0 == .whole ? $1 : $0 })
    }

    /// All files except the lock file, which records who opened the directory.
    private static func files(_ disk: SimulatedFileSystem) -> [String: [UInt8]] {
        disk.snapshot().filter { !$0.key.hasSuffix("/lock") }
    }

    @Test("A healthy directory is reported as such, with its contents, and left unchanged", arguments: [false, true])
    func whole(purging: Bool) throws {
        let disk = try Self.prepare(purging: purging)
        let before = Self.files(disk)
        var progress: [LogIndex] = []
        let check = try DirectoryCheck(directoryPath, fileSystem: disk) { index, last in
            progress.append(index)
            #expect(last == 30)
        }
        #expect(check.isWhole)
        #expect(
            Self.states(check) == ["term and vote": .whole, "peers": .whole, "snapshot": .whole, "log": .whole])
        #expect(
            check.findings.contains { $0.part == "log" && $0.text.contains("through \(LogID(term: 2, index: 30))") })
        #expect(check.findings.contains { $0.part == "peers" && $0.text == "incarnations of 2 other members" })
        #expect(progress.last == 30)
        #expect(Self.files(disk) == before)
    }

    @Test("A flipped bit is found anywhere: in the log, the vote, the peers, the identity and a snapshot")
    func everyByte() throws {
        let disk = try Self.prepare(entryCount: 2, size: 40)
        var flipped = 0
        for (path, bytes) in Self.files(disk) {
            // Every used byte, and a sample of the many zeros after them.
            let used = bytes.indices.filter { bytes[max($0 - 8, 0)...].prefix(16).contains { $0 != 0 } }
            for offset in used + Array(stride(from: 0, to: bytes.count, by: 101)) {
                disk.damage(path, at: offset, mask: 1 << UInt8(offset % 8))
                let isNoticed = Self.isNoticed(disk, path, offset)
                #expect(isNoticed, "\(path) at \(offset)")
                disk.setContents(of: path, to: bytes)
                flipped += 1
            }
        }
        #expect(flipped > 800)
    }

    private static func isNoticed(_ disk: SimulatedFileSystem, _ path: String, _ offset: Int) -> Bool {
        guard let check = try? DirectoryCheck(directoryPath, fileSystem: disk) else {
            return path.hasSuffix("/identity")
        }
        // The rest of a segment's first sector is unused, and is never read.
        if path.hasSuffix(".segment"), (48..<512).contains(offset) { return check.isWhole }
        // After the end of the log a single bit may come from an unfinished write.
        guard path.hasSuffix("/vote") else { return check.findings.contains { $0.state != .whole } }
        // The vote file has a second copy, and bytes that neither copy uses.
        let isSpare = !(0..<48).contains(offset % 4096)
        return states(check)["term and vote"] == (isSpare ? .whole : .repairable)
    }

    @Test("A write that a crash interrupted is reported, but not as damage")
    func torn() throws {
        let disk = try Self.prepare(entryCount: 3)
        let bytes = try #require(disk.contents(of: firstSegment))
        let end = try #require(bytes.lastIndex { $0 != 0 })
        // The sectors from there on never reached the disk.
        let cut = (end - 100) / 512 * 512
        disk.setContents(
            of: firstSegment, to: Array(bytes[..<cut]) + [UInt8](repeating: 0, count: bytes.count - cut))
        let check = try DirectoryCheck(directoryPath, fileSystem: disk)
        let log = try #require(check.findings.first { $0.part == "log" })
        #expect(log.state == .repairable)
        #expect(log.text.contains("a crash cut a write short"))
        #expect(check.isWhole)
    }

    @Test("A log without its beginning is damaged unless a snapshot covers the missing entries")
    func gap() throws {
        let disk = try Self.prepare(purging: true, snapshot: false)
        let check = try DirectoryCheck(directoryPath, fileSystem: disk)
        let log = try #require(check.findings.first { $0.part == "log" })
        #expect(log.state == .damaged)
        #expect(log.text.contains("no intact snapshot reaches that entry"))
    }

    @Test("A damaged log can be read up to the damage")
    func partly() throws {
        let disk = try Self.prepare(snapshot: false)
        disk.damage(secondSegment, at: 700)
        let log = try OfflineLog(directoryPath, fileSystem: disk)
        defer { log.close() }
        #expect(log.damage?.code == .corrupt)
        #expect(log.last.index > 5 && log.last.index < 30)
        let batch = try log.read(from: 1, through: log.last.index, maximumBytes: 1 << 20)
        #expect(batch.lastIndex == log.last.index)
        _ = error(.storage) { _ = try log.read(from: 1, through: log.last.index.next, maximumBytes: 1 << 20) }
        _ = error(.corrupt) { _ = try log.open() }
    }

    @Test("A directory that is in use, empty or not a node's is refused with the reason")
    func refused() throws {
        let disk = SimulatedFileSystem()
        #expect(
            error(.wrongDirectory) { _ = try DirectoryCheck("/nowhere", fileSystem: disk) }?.message.contains(
                "is empty")
                == true)
        let store = try OpenLog(disk)
        #expect(
            error(.wrongDirectory) { _ = try DirectoryCheck(directoryPath, fileSystem: disk) }?.message.contains(
                "in use")
                == true)
        store.close()
        #expect(try DirectoryCheck(directoryPath + "/", fileSystem: disk).isWhole)
    }
}
