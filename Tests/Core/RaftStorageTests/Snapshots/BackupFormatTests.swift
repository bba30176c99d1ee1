import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftStorage

@Suite("The label of a backup, and files that are no backups")
struct BackupFormatTests {
    private let directory: TemporaryDirectory
    init() throws { directory = try TemporaryDirectory() }

    private func open(_ bytes: [UInt8]) throws -> SavedSnapshot {
        try Data(bytes).write(to: URL(filePath: directory.file("backup")))
        return try SavedSnapshot(directory.file("backup"))
    }

    private func backup(of count: Int, label: BackupLabel?) throws -> [UInt8] {
        let (state, file) = (ArraySlice<UInt8>(repeating: 0, count: count), Locked<[UInt8]>([]))
        let writer = try SavedSnapshot.write(label: label) { bytes in file.withLock { $0 += bytes } }
        try writer.write(state)
        try writer.commit(
            SnapshotManifest(
                id: SnapshotID(builder: Incarnation(rawValue: 5), number: 1), last: LogID(term: 3, index: 7),
                configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")]),
                configurationID: LogID(term: 0, index: 1), bootstrap: 9, byteCount: UInt64(count),
                checksum: SnapshotChecksum.of(state)))
        return file.withLock { $0 }
    }

    @Test("The label is found behind any padding, and a damaged one costs no data", arguments: [511, 512, 513, 544])
    func date(size: Int) throws {
        let count = size - (try backup(of: 1, label: nil).count - 1)
        #expect(try open(backup(of: count, label: nil)).label == nil)
        let label = BackupLabel(time: 1_797_781_035, cluster: "prod")
        var bytes = try backup(of: count, label: label)
        #expect(try open(bytes).label == label)
        bytes[bytes.count - 24] ^= 1
        #expect(try open(bytes).label == nil)
        try open(bytes).verify()
    }

    @Test("A long name is cut, and still tells its cluster from others")
    func longName() throws {
        let name = "orders-production-europe-west"
        let label = try #require(try open(backup(of: 1, label: BackupLabel(time: 1, cluster: name))).label)
        #expect(label.cluster == "orders-production-eu..." && !label.isForeign(to: name) && label.isForeign(to: "prod"))
    }

    @Test("A backup of 0.4.0 has a date, and no cluster")
    func earlierLabel() throws {
        var tail = Array("RAFTDATE".utf8)
        tail.put(UInt64(1_797_781_035))
        tail += [UInt8](repeating: 0, count: 12)
        tail.put(SnapshotChecksum.of(tail[...]))
        let label = try open(backup(of: 1, label: BackupLabel(time: 1, cluster: "a")).dropLast(32) + tail).label
        #expect(label == BackupLabel(time: 1_797_781_035, cluster: nil) && label?.isForeign(to: "prod") == false)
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
