import Raft
import RaftSimulation
import RaftStorage
import Testing

@Suite("A start with damage that a snapshot covers")
struct CoveredDamageTests {
    private func entry(_ index: UInt64, term: Term = 1) -> EntryBatch {
        entries(LogIndex(index), term: term, sizes: [700])
    }

    /// Twelve entries, four in each segment, and a snapshot through the tenth.
    private func written(then more: [LogOperation] = []) throws -> SimulatedFileSystem {
        let disk = SimulatedFileSystem()
        let store = try OpenLog(disk)
        defer { store.close() }
        for operation in (1...12).map({ LogOperation.append(entry($0)) }) + more { try store.log.write([operation]) }
        try SnapshotDirectory(directory: store.directory).add(through: LogID(term: 1, index: 10))
        return disk
    }

    @Test("Any byte through the snapshot's last entry may change, and none after it", arguments: 1...3)
    func anyByte(segment: Int) throws {
        let disk = try written()
        let path = "/data/log/000000000000000\(segment).segment"
        for offset in stride(from: 512, to: 512 + 4 * frameSize(732), by: 37) {
            let index = (segment - 1) * 4 + (offset - 512) / frameSize(732) + 1
            disk.damage(path, at: offset)
            defer { disk.damage(path, at: offset) }
            guard index <= 10 else {
                _ = error(.corrupt) { _ = try OpenLog(disk) }
                continue
            }
            let store = try OpenLog(disk)
            defer { store.close() }
            #expect(store.recovered.purged.index.rawValue == index && store.recovered.last == entry(12).last)
            #expect(try store.log.read(from: 11, through: 11, maximumBytes: 1) == entry(11))
        }
    }

    @Test("Several damages and a missing segment are passed, and the next purge removes their files")
    func several() throws {
        let disk = try written()
        try disk.damage(entry(2))
        disk.setContents(of: secondSegment, to: nil)
        let findings = try DirectoryCheck(directoryPath, fileSystem: disk).findings
        #expect(findings.contains { $0.state == .damaged && $0.text.contains("start the node") })
        let store = try OpenLog(disk)
        try store.log.write([.append(entry(13)), .purge(through: entry(10).last)])
        store.close()
        #expect(try DirectoryCheck(directoryPath, fileSystem: disk).isWhole)
        #expect(try OpenLog(disk).recovered.last == entry(13).last)
    }

    @Test("A damaged snapshot covers nothing")
    func unverified() throws {
        let disk = try written()
        try disk.damage(entry(2))
        disk.damage(try disk.snapshotFile(), at: 50)
        _ = error(.corrupt) { _ = try OpenLog(disk) }
    }

    @Test("Damage in truncated entries costs nothing, and they never stand in for their damaged successors")
    func truncation() throws {
        let disk = try written(then: [
            .truncate(through: entry(10).last), .append(entry(11, term: 2)), .append(entry(12, term: 2)),
        ])
        try disk.damage(entry(12))
        let store = try OpenLog(disk)
        #expect(store.recovered.termStarts == [entry(11, term: 2).last])
        store.close()
        try disk.damage(entry(11, term: 2))
        _ = error(.corrupt) { _ = try OpenLog(disk) }
    }

    @Test("A log without its folder is damaged")
    func folder() throws {
        let disk = try written()
        for name in try disk.list("/data/log") { try disk.remove("/data/log/" + name) }
        try disk.remove("/data/log")
        _ = error(.corrupt) { _ = try OpenLog(disk) }
    }
}
