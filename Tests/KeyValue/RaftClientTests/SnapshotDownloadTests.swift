import Raft
import RaftTransport
import TestSupport
import Testing

@testable import RaftClient

@Suite("Downloading a snapshot from a node", .live, .timeLimit(.minutes(20)))
struct SnapshotDownloadTests {
    let cluster = FakeCluster()
    static let state = (0..<100).map { UInt8($0) }
    static let manifest = SnapshotManifest(
        id: SnapshotID(builder: Incarnation(rawValue: .max), number: 3), last: LogID(term: 3, index: 40),
        configuration: try! ClusterConfiguration(voters: [.init(id: 1, address: "a:1")]),
        configurationID: LogID(term: 0, index: 1), bootstrap: nil, byteCount: 100,
        checksum: SnapshotChecksum.of(state[...]))

    /// Answers like a node with this snapshot, in chunks of 30 bytes.
    static func piece(
        _ method: Method, _ request: [UInt8], of manifest: SnapshotManifest = manifest
    ) throws(RPCStatus) -> SnapshotPiece {
        guard method == ClientMethods.readSnapshot else { throw RPCStatus(.unimplemented, "what?") }
        let request = try ReadSnapshotRequest(decoding: request)
        guard request.id == manifest.id else { throw RPCStatus(.notFound, "no such snapshot") }
        let bytes = state.dropFirst(Int(request.offset)).prefix(30)
        return SnapshotPiece(manifest: manifest, offset: request.offset, bytes: Array(bytes))
    }

    func download(timeout: Duration = .seconds(5)) -> SnapshotDownload {
        SnapshotDownload(cluster.client(timeout: timeout), of: "b", Self.manifest.id)
    }

    /// Reads to the end.
    private func all(_ download: SnapshotDownload) async throws -> [UInt8] {
        var download = download
        var bytes: [UInt8] = []
        while let piece = try await download.next() {
            #expect(piece.offset == UInt64(bytes.count) && piece.manifest == Self.manifest)
            bytes += piece.bytes
        }
        let after = try await download.next()
        #expect(after == nil)
        return bytes
    }

    private func error(_ body: () async throws(RaftClientError) -> Void) async -> RaftClientError? {
        do throws(RaftClientError) {
            try await body()
            return nil
        } catch {
            return error
        }
    }

    @Test("Snapshot messages survive encoding and decoding")
    func messages() throws {
        let request = ReadSnapshotRequest(id: Self.manifest.id, offset: .max)
        #expect(try ReadSnapshotRequest(decoding: request.encoded()) == request)
        for bytes in [[], [UInt8](repeating: 0, count: 1 << 20)] {
            let piece = SnapshotPiece(manifest: Self.manifest, offset: 7, bytes: bytes)
            #expect(try SnapshotPiece(decoding: piece.encoded(), at: 7) == piece)
        }
        #expect(throws: RPCStatus.self) { try SnapshotPiece(decoding: [0xFF], at: 0) }
        #expect(throws: RPCStatus.self) { try SnapshotPiece(decoding: [], at: 0) }
    }

    @Test("The whole snapshot is read from one node, despite lost calls and connections and a busy node")
    func whole() async throws {
        cluster.node("b") { method, request, call throws(RPCStatus) in
            switch call {
            case 2: throw RPCStatus(.unavailable, "lost")
            case 3: throw RPCStatus(RaftError(.overloaded, "4 are being read"))
            default: return try Self.piece(method, request).encoded()
            }
        }
        #expect(try await all(download()) == Self.state)
        #expect(Set(cluster.asked) == ["b"] && cluster.asked.count == 6 && cluster.pauses.count == 2)
    }

    @Test("A snapshot of a later release can be copied, although its manifest cannot be decoded")
    func laterRelease() async throws {
        let known = Self.manifest.encoded
        let later = [9] + known.dropFirst()
        cluster.node("b") { method, request, _ throws(RPCStatus) in
            try Self.piece(method, request).encoded().replacing(known, with: later)
        }
        var download = download()
        #expect(await error { () throws(RaftClientError) in _ = try await download.next() }?.code == .refused)
        var bytes: [UInt8] = []
        while let piece = try await download.nextEncoded() {
            #expect(piece.manifest.bytes == later && piece.manifest.last == Self.manifest.last)
            bytes += piece.bytes
        }
        #expect(bytes == Self.state)
    }

    @Test("A missing, damaged or different snapshot is refused at once, and so are chunks that do not fit")
    func refused() async throws {
        let piece = SnapshotPiece(manifest: Self.manifest, offset: 0, bytes: Self.state + [1])
        var other = Self.manifest
        other.id = SnapshotID(builder: other.id.builder, number: 4)
        let answers: [(String, @Sendable () throws(RPCStatus) -> SnapshotPiece)] = [
            ("no such snapshot", { () throws(RPCStatus) in throw RPCStatus(.notFound, "no such snapshot") }),
            ("a bit", { () throws(RPCStatus) in throw RPCStatus(RaftError(.corrupt, "a bit has turned over")) }),
            ("but received snapshot", { [other] in SnapshotPiece(manifest: other, offset: 0, bytes: [1]) }),
            ("101 bytes at offset 0", { piece }),
            ("0 bytes at offset 0", { SnapshotPiece(manifest: Self.manifest, offset: 0, bytes: []) }),
        ]
        for (reason, answer) in answers {
            cluster.node("b") { _, _, _ throws(RPCStatus) in try answer().encoded() }
            var download = download()
            let error = await error { () throws(RaftClientError) in _ = try await download.next() }
            #expect(error?.code == .refused && error?.message.contains(reason) == true, "\(reason): \(error as Any)")
        }
        #expect(cluster.pauses.isEmpty)
    }

    @Test("If the node does not answer, the call ends at its timeout, and the next one continues from there")
    func unavailable() async throws {
        cluster.node("b") { method, request, _ throws(RPCStatus) in try Self.piece(method, request).encoded() }
        var download = download(timeout: .milliseconds(200))
        _ = try await download.next()
        cluster.node("b") { _, _, _ throws(RPCStatus) in throw RPCStatus(.unavailable, "down") }
        let error = await error { () throws(RaftClientError) in _ = try await download.next() }
        #expect(error?.code == .unavailable)
        cluster.node("b") { method, request, _ throws(RPCStatus) in try Self.piece(method, request).encoded() }
        let next = try await download.next()
        #expect(next?.offset == 30)
    }

    @Test("A role that may not read snapshots is refused")
    func unauthorised() async throws {
        cluster.node("b") { _, _, _ throws(RPCStatus) in throw RPCStatus(.permissionDenied, "role client") }
        var download = download()
        let error = await error { () throws(RaftClientError) in _ = try await download.next() }
        #expect(error?.code == .notAuthorized)
        #expect(ClientMethods.readSnapshot.roles == [.admin] && ClientMethods.readSnapshot.purpose == .admin)
    }
}
