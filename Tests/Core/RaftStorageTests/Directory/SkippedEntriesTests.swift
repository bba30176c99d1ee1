import Raft
import RaftSimulation
import TestSupport
import Testing

@testable import RaftStorage

@Suite("Entries that an operator has chosen to skip", .heavy)
struct SkippedEntriesTests {
    /// A log with entries 1 to 5 in term 1.
    private func disk() throws -> SimulatedFileSystem {
        let disk = SimulatedFileSystem()
        let store = try OpenLog(disk)
        try store.log.write([.append(entries(1, term: 1, sizes: [10, 11, 12, 13, 14]))])
        store.close()
        return disk
    }

    private func id(_ index: LogIndex, _ term: Term = 1) -> LogID { LogID(term: term, index: index) }

    @Test("They survive a power failure and apply at the node's next start")
    func kept() throws {
        let disk = try disk()
        let log = try OfflineLog(directoryPath, fileSystem: disk)
        #expect(try log.skippedEntries().isEmpty)
        #expect(try log.skip(id(3)).payload.count == 12)
        _ = try log.skip(id(2), applied: 1)
        // Repeating the order is harmless, even after later entries were applied.
        _ = try log.skip(id(3), applied: 5)
        log.close()
        var random = RandomSource(seed: 2)
        disk.crash(using: &random)
        let again = try OpenLog(disk)
        defer { again.close() }
        #expect(try again.directory.skippedEntries() == [id(2), id(3)])
    }

    @Test("Entries of different terms at one index are read back")
    func sameIndex() throws {
        let (disk, ids) = (try disk(), Set((1...12).map { id(3, Term($0)) }))
        try SkippedEntries.write(ids, directoryPath, disk)
        #expect(try SkippedEntries.read(directoryPath, disk) == ids)
    }

    @Test("An entry that was already applied, or is not in the log, is refused")
    func refused() throws {
        let log = try OfflineLog(directoryPath, fileSystem: disk())
        defer { log.close() }
        for (entry, applied, text) in [
            (id(3), 3, "has applied entry 3@1"), (id(6), nil, "no entry 6"), (id(3, 2), nil, "is 3@1, not 3@2"),
        ] as [(LogID, LogIndex?, String)] {
            let refusal = error(.invalidConfiguration) { _ = try log.skip(entry, applied: applied) }
            #expect(refusal?.message.contains(text) == true, "\(refusal?.message ?? "")")
        }
        #expect(try log.skippedEntries().isEmpty)
    }

    @Test("A changed file is refused with a remedy")
    func damaged() throws {
        let disk = try disk()
        let log = try OfflineLog(directoryPath, fileSystem: disk)
        defer { log.close() }
        _ = try log.skip(id(3))
        let file = try disk.open(directoryPath + "/skipped", .readWrite)
        try file.write([0x34], at: "swift-raft skipped entries\n".utf8.count)
        #expect(error(.corrupt) { _ = try log.skippedEntries() }?.message.contains("raft log skip") == true)
    }
}
