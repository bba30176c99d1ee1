import Raft
import RaftSimulation
import RaftStorage
import TestSupport
import Testing

@Suite("A data directory", .heavy)
struct DataDirectoryTests {
    private let identityPath = "/data/identity"

    private func expectRefused(
        _ disk: SimulatedFileSystem, cluster: String = "test", node: NodeID = 1, mode: DataDirectory.Mode = .create,
        code: RaftError.Code = .wrongDirectory, saying text: String...
    ) {
        let before = disk.snapshot()
        let changes = disk.changeCount
        let refusal = error(code) { _ = try openDirectory(disk, cluster: cluster, node: node, mode: mode) }
        for part in text { #expect(refusal?.message.contains(part) == true, "\(refusal?.message ?? "")") }
        let isUnchanged = disk.snapshot() == before && disk.changeCount == changes
        #expect(isUnchanged)
    }

    @Test("A new directory is created with its parents, and keeps its incarnation when reopened")
    func create() throws {
        let disk = SimulatedFileSystem()
        let made = try openDirectory(disk, "/var/lib/raft")
        #expect(made.isNew)
        #expect(made.identity.cluster == "test")
        #expect(made.identity.node == 1)
        made.close()
        let found = try openDirectory(disk, "/var/lib/raft", mode: .existing, seed: 2)
        #expect(!found.isNew)
        #expect(found.identity == made.identity)
        found.close()
        let again = try openDirectory(disk, "/var/lib/raft", mode: .create, seed: 3)
        #expect(!again.isNew)
        #expect(again.identity == made.identity)
        #expect(try DataDirectory.contents(of: "/var/lib/raft", fileSystem: disk) == .ours(made.identity))
    }

    @Test("Each new directory has its own incarnation")
    func incarnations() throws {
        let drawn = try (0..<20).map { try openDirectory(SimulatedFileSystem(), seed: $0).identity.incarnation }
        #expect(Set(drawn).count == 20)
    }

    @Test("A missing or empty directory is refused if one must exist")
    func existing() throws {
        let disk = SimulatedFileSystem()
        #expect(try DataDirectory.contents(of: directoryPath, fileSystem: disk) == .empty)
        expectRefused(disk, mode: .existing, saying: directoryPath, "empty")
        try disk.makeDirectory(directoryPath)
        expectRefused(disk, mode: .existing, saying: "empty", "Bootstrap")
    }

    @Test("The directory of another node or cluster is refused with both names and left unchanged")
    func foreign() throws {
        let disk = SimulatedFileSystem()
        try OpenLog(disk).close()
        expectRefused(disk, node: 2, saying: "node 1", "node 2")
        expectRefused(disk, cluster: "prod", saying: "\"test\"", "\"prod\"")
        expectRefused(disk, cluster: "prod", mode: .existing, saying: "\"test\"")
    }

    @Test("A directory with other content is refused and left unchanged")
    func notOurs() throws {
        let disk = SimulatedFileSystem()
        disk.setContents(of: "/file", to: [1])
        _ = error(.wrongDirectory) { _ = try openDirectory(disk, "/file") }
        try disk.makeDirectory(directoryPath)
        disk.setContents(of: "/data/photos", to: [1])
        expectRefused(disk, saying: "not a data directory", "photos")
        disk.setContents(of: "/data/photos", to: nil)
        try openDirectory(disk).close()
        let log = try OpenLog(disk)
        try log.log.write([.append(entries(1, term: 1, sizes: [1]))])
        log.close()
        disk.setContents(of: identityPath, to: nil)
        expectRefused(disk, code: .corrupt, saying: "no identity file", "log that is not empty")
        disk.setContents(of: firstSegment, to: nil)
        disk.setContents(of: secondSegment, to: [1])
        expectRefused(disk, code: .corrupt, saying: "no identity file", "log that is not empty")
    }

    @Test("Damage to any byte of the identity file prevents the start and changes nothing")
    func damagedIdentity() throws {
        let disk = SimulatedFileSystem()
        try openDirectory(disk).close()
        let bytes = try #require(disk.contents(of: identityPath))
        for offset in bytes.indices {
            disk.damage(identityPath, at: offset, mask: 2)
            let before = disk.snapshot()
            _ = error(.corrupt) { _ = try openDirectory(disk) }
            let isUnchanged = disk.snapshot() == before
            #expect(isUnchanged)
            disk.damage(identityPath, at: offset, mask: 2)
        }
        for count in bytes.indices {
            disk.setContents(of: identityPath, to: Array(bytes[..<count]))
            expectRefused(disk, code: .corrupt, saying: identityPath)
        }
    }

    @Test("A newer format is refused by its version number, whatever else the file contains")
    func newerFormat() throws {
        let disk = SimulatedFileSystem()
        try openDirectory(disk).close()
        disk.setContents(of: identityPath, to: Array("swift-raft data directory\nformat 2\nsomething new\n".utf8))
        expectRefused(disk, saying: "format 2", "up to 1", "newer")
        expectRefused(disk, mode: .existing, saying: "format 2")
    }

    @Test("While a directory is open, a second user is refused with the first one's process id")
    func locked() throws {
        let disk = SimulatedFileSystem()
        let first = try openDirectory(disk)
        let refusal = error(.wrongDirectory) { _ = try openDirectory(disk) }
        #expect(refusal?.message.contains("process 1, this one.") == true)
        first.close()
        try openDirectory(disk).close()
    }

    @Test("Invalid names and ids are refused")
    func names() throws {
        let disk = SimulatedFileSystem()
        for cluster in ["", "a\nb", String(repeating: "x", count: 256)] {
            expectRefused(disk, cluster: cluster, code: .invalidConfiguration)
        }
        expectRefused(disk, node: 0, code: .invalidConfiguration)
        _ = error(.invalidConfiguration) { _ = try openDirectory(disk, "") }
    }

    @Test("After a crash during its creation a directory is empty or complete, and can be created again")
    func crashWhileMaking() throws {
        var outcomes: Set<Bool> = []
        for moment in 0..<24 {
            for seed in 0..<25 as Range<UInt64> {
                var generator = SeededGenerator(seed: seed)
                let disk = SimulatedFileSystem()
                disk.stop(afterChanges: moment)
                let made = try? openDirectory(disk)
                if seed % 5 == 0 { disk.killProcess() } else { disk.crash(using: &generator) }
                let contents = try DataDirectory.contents(of: directoryPath, fileSystem: disk)
                if let made {
                    #expect(contents == .ours(made.identity), "moment \(moment), seed \(seed)")
                } else if case .foreign(let reason) = contents {
                    Issue.record("moment \(moment), seed \(seed): \(reason)")
                }
                outcomes.insert(contents == .empty)
                let store = try OpenLog(disk)
                #expect(store.recovered.last == .zero)
                #expect(store.recovered.hardState == HardState())
                #expect(store.recovered.incarnation == store.directory.identity.incarnation)
                store.close()
            }
        }
        #expect(outcomes == [true, false])
    }

    @Test("Everything created by a process that died is made durable before it is used")
    func syncedAtStart() throws {
        for moment in 0..<24 {
            var generator = SeededGenerator(seed: 7)
            let disk = SimulatedFileSystem()
            disk.stop(afterChanges: moment)
            _ = try? openDirectory(disk)
            disk.killProcess()
            let store = try OpenLog(disk)
            let incarnation = store.recovered.incarnation
            try store.log.write([
                .hardState(HardState(currentTerm: 4)), .append(entries(1, term: 4, sizes: [3000, 3000])),
            ])
            disk.crash(using: &generator)
            store.close()
            let again = try OpenLog(disk)
            #expect(again.recovered.incarnation == incarnation)
            #expect(again.recovered.hardState.currentTerm == 4)
            #expect(again.recovered.last == LogID(term: 4, index: 2))
            again.close()
        }
    }

    // Found by `raft-simulate --crash-states`: a process that died had created the first of three directories.
    @Test("Parent directories created by a process that died are made durable as well")
    func parentsSyncedAtStart() throws {
        let path = "/several/nodes/data"
        for moment in 0..<12 {
            for seed in 0..<8 as Range<UInt64> {
                var generator = SeededGenerator(seed: seed)
                let disk = SimulatedFileSystem()
                disk.stop(afterChanges: moment)
                _ = try? openDirectory(disk, path)
                disk.killProcess()
                let made = try openDirectory(disk, path)
                disk.crash(using: &generator)
                #expect(
                    try DataDirectory.contents(of: path, fileSystem: disk) == .ours(made.identity),
                    "moment \(moment), seed \(seed)")
            }
        }
    }
}
