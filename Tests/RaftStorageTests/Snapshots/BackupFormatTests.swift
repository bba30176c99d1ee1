import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftStorage

@Suite("The date of a backup, and files that are no backups")
struct BackupFormatTests {
    private let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory() }

    private func open(_ bytes: [UInt8]) throws -> SavedSnapshot {
        try Data(bytes).write(to: URL(filePath: directory.file("backup")))
        return try SavedSnapshot(directory.file("backup"))
    }

    private func backup(of count: Int, at time: Int64?) throws -> [UInt8] {
        let (state, file) = (ArraySlice<UInt8>(repeating: 0, count: count), Locked<[UInt8]>([]))
        let writer = try SavedSnapshot.write(at: time) { bytes in file.withLock { $0 += bytes } }
        try writer.write(state)
        try writer.commit(
            SnapshotManifest(
                id: SnapshotID(builder: Incarnation(rawValue: 5), number: 1), last: LogID(term: 3, index: 7),
                configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")]),
                configurationID: LogID(term: 0, index: 1), bootstrap: 9, byteCount: UInt64(count),
                checksum: SnapshotChecksum.of(state)))
        return file.withLock { $0 }
    }

    @Test("The date is found behind any padding, and a damaged one costs no data", arguments: [511, 512, 513, 544])
    func date(size: Int) throws {
        let count = size - (try backup(of: 1, at: nil).count - 1)
        #expect(try open(backup(of: count, at: nil)).time == nil)
        var bytes = try backup(of: count, at: 1_797_781_035)
        #expect(try open(bytes).time == 1_797_781_035)
        bytes[bytes.count - 24] ^= 1
        #expect(try open(bytes).time == nil)
        try open(bytes).verify()
    }

    @Test("A file of etcd, age or gzip is named, with the way to use it")
    func foreign() {
        let heads: [([UInt8], String)] = [
            ([UInt8](repeating: 0, count: 16) + [0xED, 0xDA, 0x0C, 0xED, 2], "raft kv import --etcd"),
            (Array("age-encryption.org/v1\n".utf8), "age -d"), ([0x1F, 0x8B, 8, 0], "gzip -dc"),
        ]
        for (head, advice) in heads {
            let error = #expect(throws: RaftError.self) { try open(head + [UInt8](repeating: 1, count: 4096)) }
            #expect(error?.message.contains(advice) == true)
        }
    }
}
