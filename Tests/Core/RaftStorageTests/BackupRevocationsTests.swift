import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftStorage

@Suite("A backup holds revocations")
struct BackupRevocationsTests {
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private func backup(_ revocations: BackupRevocations, label: BackupLabel? = nil) throws -> [UInt8] {
        let written = Locked<[UInt8]>([])
        let writer = try SavedSnapshot.write(label: label, revocations: revocations) { bytes in
            written.withLock { $0 += bytes }
        }
        try writer.commit(HostBackup.manifest(id: 1, index: 1, generation: 1, by: 1))
        return written.withLock { $0 }
    }

    private func open(_ bytes: [UInt8]) throws -> SavedSnapshot {
        try Data(bytes).write(to: URL(fileURLWithPath: directory.file("backup")))
        return try SavedSnapshot(directory.file("backup"))
    }

    @Test("They are read back at every alignment", arguments: [nil, BackupLabel(time: 7, cluster: "c")])
    func roundTrip(label: BackupLabel?) throws {
        for count in 0...512 {
            let revocations = BackupRevocations(lists: [1, 2], serials: [UInt8](repeating: 0, count: count))
            let saved = try open(backup(revocations, label: label))
            #expect(try saved.revocations() == revocations && saved.label == label)
        }
    }

    @Test("They and the label are read back before the hash that etcdctl appends")
    func beforeHash() throws {
        let label = BackupLabel(time: 7, cluster: "c")
        for count in 0...512 {
            let revocations = BackupRevocations(lists: [], serials: [UInt8](repeating: 0, count: count))
            var bytes = try backup(revocations)
            bytes += label.bytesBeforeHash(after: bytes.count)
            #expect(bytes.count % 512 == 0)
            let saved = try open(bytes + repeatElement(9, count: 32))
            #expect(try saved.revocations() == revocations && saved.label == label)
        }
    }

    @Test("Without any, the file ends as in earlier releases")
    func none() throws {
        let bytes = try backup(BackupRevocations())
        #expect(bytes.suffix(8).elementsEqual("SNAPDONE".utf8))
        #expect(try open(bytes).revocations().isEmpty)
    }

    @Test("Damage to any of their bytes is found")
    func damage() throws {
        let revocations = BackupRevocations(lists: [1, 2], serials: [3])
        let whole = try backup(revocations)
        for position in whole.indices.suffix(revocations.encoded.count) {
            var bytes = whole
            bytes[position] ^= 0x80
            #expect(throws: RaftError.self) { try open(bytes).verify() }
        }
    }
}
