import Raft
import Testing

@testable import RaftTransport

@Suite("Compressed entries", .enabled(if: Zstandard.shared != nil, "libzstd is not installed"))
struct ZstandardTests {
    private let zstandard = Zstandard.shared!
    private static let text = Array(String(repeating: "a key and its value, ", count: 500).utf8)

    private static func random(_ count: Int) -> [UInt8] {
        var generator = SplitMix(state: 11)
        return (0..<count).map { _ in UInt8.random(in: 0 ... .max, using: &generator) }
    }

    private static func append(_ payload: [UInt8]) -> AppendRequest {
        AppendRequest(
            term: 4, leader: 1, stream: StreamID(rawValue: 9), sequence: 9, previous: LogID(term: 3, index: 7),
            leaderCommit: 5,
            entries: [PeerCodecTests.batch(8, term: 4, [payload]), PeerCodecTests.batch(9, term: 4, [[1]])])
    }

    @Test("Expanding restores what was compressed; bytes that would save little stay as they are")
    func roundTrip() throws {
        let compressed = try #require(zstandard.compressed(Self.text))
        #expect(compressed.count < Self.text.count / 8)
        #expect(zstandard.expanded(compressed[...], to: Self.text.count) == Self.text)
        #expect(zstandard.compressed(Self.random(10_000)) == nil && zstandard.compressed([1]) == nil)
    }

    @Test("Damaged bytes, and bytes of another length than announced, are refused")
    func damaged() throws {
        let good = try #require(zstandard.compressed(Self.text))
        for count in [1, Self.text.count - 1, Self.text.count + 1, 4 << 20] {
            #expect(zstandard.expanded(good[...], to: count) == nil, "\(count) bytes")
        }
        for end in 0..<good.count { #expect(zstandard.expanded(good[..<end], to: Self.text.count) == nil) }
        #expect(zstandard.expanded(Self.random(1000)[...], to: 1000) == nil)
        #expect(zstandard.expanded([], to: 10) == nil)
        for at in good.indices {
            var bytes = good
            bytes[at] ^= 0x55
            _ = zstandard.expanded(bytes[...], to: Self.text.count)  // Entries have checksums of their own.
        }
    }

    @Test("Compressed appends and snapshots are decoded as if they had not been compressed")
    func messages() throws {
        let append = Self.append(Self.text)
        let bytes = PeerCodec.encode(.append(append), compress: zstandard.compressed)
        #expect(bytes.count < Self.text.count / 4)
        #expect(try PeerCodec.decodeRequest(bytes) == .append(append))

        let manifest = SnapshotManifest(
            id: SnapshotID(builder: Incarnation(rawValue: 5), number: 7), last: LogID(term: 3, index: 9),
            configuration: try ClusterConfiguration(voters: [.init(id: 1, address: "a:1")]),
            configurationID: LogID(term: 0, index: 1), bootstrap: 9, byteCount: 1 << 20, checksum: 1)
        let piece = SnapshotRequest(
            term: 3, leader: 1, stream: StreamID(rawValue: 4), manifest: manifest, offset: 0, checksum: 2,
            bytes: Self.text)
        let part = PeerCodec.encode(.snapshot(piece), compress: zstandard.compressed)
        #expect(part.count < Self.text.count / 4)
        #expect(try PeerCodec.decodeRequest(part) == .snapshot(piece))

        let empty = Self.append(Self.random(2000))
        #expect(
            PeerCodec.encode(.append(empty), compress: zstandard.compressed) == PeerCodec.encode(.append(empty)),
            "an earlier release can read what is not compressed")
    }

    @Test("No message makes a node expand more than 4 MiB, or more than it announces")
    func bombs() throws {
        func refusal(announcing count: Int, _ bytes: [UInt8]) -> String? {
            // An append without entries, then the announced size, field 14, and the compressed entries, field 15.
            func number(_ value: Int) -> [UInt8] {
                value < 128 ? [UInt8(value)] : [UInt8(value & 127) | 128] + number(value >> 7)
            }
            var empty = Self.append([])
            empty.entries = []
            var message = PeerCodec.encode(.append(empty))
            message += [14 << 3] + number(count)
            message += [15 << 3 | 2] + number(bytes.count)
            message += bytes
            do throws(RPCStatus) {
                _ = try PeerCodec.decodeRequest(message)
                return nil
            } catch { return error.message }
        }
        let entries = Self.append(Self.text).entries.flatMap { Array($0.bytes) }
        let good = try #require(zstandard.compressed(entries))
        #expect(refusal(announcing: entries.count, good) == nil)
        let bomb = try #require(zstandard.compressed([UInt8](repeating: 0, count: 64 << 20)))
        #expect(bomb.count < 64 << 10)
        #expect(refusal(announcing: 64 << 20, bomb)?.contains("67108864 bytes") == true)
        #expect(refusal(announcing: 1000, bomb)?.contains("cannot be read") == true)
        #expect(refusal(announcing: 4 << 20, good)?.contains("cannot be read") == true)
        #expect(refusal(announcing: entries.count, entries)?.contains("cannot be read") == true)
        #expect(refusal(announcing: 10, [])?.contains("cannot be read") == true)
    }

    @Test("A node says in its hello whether it can read compressed entries")
    func hello() throws {
        let hello = Hello(
            cluster: "prod", node: 3, incarnation: Incarnation(rawValue: 7), bootstrap: 1, configuration: .zero)
        #expect(PeerCodec.abilities(hello: PeerCodec.encode(hello)).takesCompressed)
        #expect(!PeerCodec.abilities(hello: []).takesCompressed && !PeerCodec.abilities(hello: [0xFF]).takesCompressed)
    }
}

@Suite("Which messages are worth compressing")
struct CompressionGaugeTests {
    @Test("Small ones are not; after some that could not be compressed, only few are tried, until one can")
    func gauge() {
        var gauge = CompressionGauge()
        #expect(!gauge.isWorthTrying(511) && gauge.isWorthTrying(512))
        func skips() -> Int {
            for count in 0..<1000 where gauge.isWorthTrying(4096) { return count }
            return .max
        }
        var found: [Int] = []
        for _ in 0..<6 {
            gauge.note(hasSaved: false)
            found.append(skips())
        }
        #expect(found == [16, 32, 64, 128, 256, 256])
        gauge.note(hasSaved: true)
        #expect(skips() == 0)
        gauge.note(hasSaved: false)
        #expect(skips() == 16)
    }

    @Test("However many could not be compressed, large ones are tried again after 4 MiB")
    func largeMessages() {
        var gauge = CompressionGauge()
        for _ in 0..<10 {
            gauge.note(hasSaved: false)
            let tried = (0..<5).map { _ in gauge.isWorthTrying(1 << 20) }
            #expect(tried == [false, false, false, false, true])
        }
    }
}
