import Testing

@testable import Raft

@Suite("A snapshot's manifest")
struct SnapshotManifestTests {
    @Test("Decoding restores what was encoded")
    func roundTrip() throws {
        var snapshot = manifest(7, 4, voters: [1, 2, 5], configured: LogID(3, 2))
        #expect(try SnapshotManifest(decoding: snapshot.encoded) == snapshot)
        snapshot.bootstrap = nil
        #expect(try SnapshotManifest(decoding: snapshot.encoded) == snapshot)
    }

    @Test("A manifest with sessions has a new version, which older releases refuse")
    func sessions() throws {
        var snapshot = manifest(7, 4)
        let plain = snapshot.encoded
        snapshot.sessionBytes = 5
        let bytes = snapshot.encoded
        #expect(plain[0] == 1 && bytes[0] == 2 && bytes.count == plain.count + 8)
        #expect(try SnapshotManifest(decoding: bytes) == snapshot)
        snapshot.sessionBytes = snapshot.byteCount + 1
        #expect(throws: RaftError.self) { try SnapshotManifest(decoding: snapshot.encoded) }
        // Version 2 without sessions would be a second encoding of the same manifest.
        let none =
            bytes.prefix(plain.count - manifest(7, 4).configuration.encoded.count) + [UInt8](repeating: 0, count: 8)
        #expect(throws: RaftError.self) {
            try SnapshotManifest(decoding: none + manifest(7, 4).configuration.encoded)
        }
    }

    @Test("A manifest that is truncated at any byte or one byte too long is refused")
    func damaged() {
        let bytes = manifest(7, 4, configured: LogID(3, 2)).encoded
        for count in 0..<bytes.count {
            #expect(throws: RaftError.self, "\(count) bytes") { try SnapshotManifest(decoding: bytes[..<count]) }
        }
        #expect(throws: RaftError.self) { try SnapshotManifest(decoding: bytes + [0]) }
    }

    @Test("A manifest without a last entry, or with a configuration after it, is refused")
    func impossible() {
        #expect(throws: RaftError.self) { try SnapshotManifest(decoding: manifest(0, 0).encoded) }
        #expect(throws: RaftError.self) {
            try SnapshotManifest(decoding: manifest(7, 4, configured: LogID(8, 4)).encoded)
        }
        #expect(throws: RaftError.self) {
            try SnapshotManifest(decoding: manifest(7, 4, configured: LogID(6, 5)).encoded)
        }
    }

    @Test("It prints in one line")
    func description() {
        #expect("\(manifest(7, 4))" == "snapshot 0000000000000009-1 through 7@4 (6 bytes)")
    }
}
