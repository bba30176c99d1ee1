import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftStorage

@Suite("A backup of a later release")
struct BackupCopyTests {
    private let directory: TemporaryDirectory
    private let state = (0..<70_000).map { UInt8(truncatingIfNeeded: $0) }
    private var manifest: SnapshotManifest

    init() throws {
        directory = try TemporaryDirectory()
        manifest = try HostBackup.manifest(id: 7, index: 40, generation: 1, by: 1)
        manifest.byteCount = UInt64(state.count)
        manifest.checksum = SnapshotChecksum.of(state[...])
    }

    private func save(_ state: [UInt8], _ manifest: EncodedManifest) throws -> String {
        let path = directory.file("backup")
        let writer = try SavedSnapshot.write(
            path, replacing: true, label: BackupLabel(time: 7, cluster: "c"), revocations: BackupRevocations(lists: [1])
        )
        try writer.write(state[...])
        try writer.commit(copying: manifest)
        return path
    }

    @Test("Every version of the manifest begins with the same fields", arguments: [0, 12] as [UInt64])
    func beginning(sessionBytes: UInt64) throws {
        var manifest = manifest
        manifest.sessionBytes = sessionBytes
        #expect(try EncodedManifest(bytes: manifest.encoded) == EncodedManifest(manifest))
        #expect(try SavedSnapshot(save(state, EncodedManifest(manifest))).manifest == manifest)
        #expect(throws: RaftError.self) { try EncodedManifest(bytes: Array(manifest.encoded.prefix(69))) }
    }

    @Test("It is saved and verified without decoding its manifest, and damage is still found")
    func unknownVersion() throws {
        let later = try EncodedManifest(bytes: [9] + manifest.encoded.dropFirst() + [1, 2, 3])
        #expect(throws: RaftError.self) { try save(state.reversed(), later) }
        let path = try save(state, later)
        try SavedSnapshot.verify(path, isCopyOf: later)
        #expect(#expect(throws: RaftError.self) { try SavedSnapshot(path) }?.code == .wrongDirectory)

        let whole = try Data(contentsOf: URL(fileURLWithPath: path))
        let end = SnapshotFile.end(of: later.byteCount)
        // The state, the manifest and the revocations.
        for position in [end - 1, end + 80, end + later.bytes.count + SnapshotFile.trailerSize] {
            var bytes = whole
            bytes[position] ^= 1
            try bytes.write(to: URL(fileURLWithPath: path))
            #expect(
                #expect(throws: RaftError.self) { try SavedSnapshot.verify(path, isCopyOf: later) }?.code == .corrupt)
        }
    }
}
