import Foundation
import NIOPosix
import Raft
import TestSupport
import Testing

@testable import RaftTransport

/// The files of node 1 of cluster `c`, and a root with two intermediates. `platform` issues the node's certificate.
struct TrustLab {
    let directory: TemporaryDirectory
    let root: Forged
    let platform: Forged
    let team: Forged

    init() throws {
        directory = try TemporaryDirectory()
        root = try Forge.root()
        platform = try Forge.intermediate("platform", by: root)
        team = try Forge.intermediate("team", by: root)
        try write("ca.pem", root)
        try write("platform.pem", platform)
        try write("team.pem", team)
        try write("rules", "")
        try install(leaf("peer/1", by: platform))
    }

    func write(_ name: String, _ text: String) throws { try AttackLab.write(text, directory.file(name)) }

    func write(_ name: String, _ certificates: Forged...) throws {
        try write(name, certificates.map(\.certificatePEM).joined())
    }

    func install(_ pair: Forged, as name: String = "own") throws {
        try write("\(name).pem", pair.chainPEM)
        try write("\(name).key", pair.keyPEM)
    }

    /// Writes a list of each of the three authorities.
    func writeLists(revoking: [Forged] = [], notBefore: Int = -1000, notAfter: Int = 3600) throws {
        let lists = try [root, platform, team].map {
            try Forge.list(of: $0, revoking: revoking, notBefore: notBefore, notAfter: notAfter)
        }
        try write("crl", lists.joined())
    }

    func leaf(_ identity: String, by issuer: Forged) throws -> Forged {
        try Forge.leaf("URI:raft://c/\(identity)", by: issuer)
    }

    /// With revocation lists, once they are written.
    var files: TLSFiles {
        var files = TLSFiles(
            certificate: directory.file("own.pem"), key: directory.file("own.key"), ca: directory.file("ca.pem"),
            crl: FileStamp(directory.file("crl")).map { _ in directory.file("crl") })
        files.identities = IdentityFile(directory.file("rules"), cluster: "c")
        return files
    }

    func start() throws -> TLSContext { try TLSContext(files) }

    static func chain(_ forged: Forged) throws -> [X509Certificate] {
        try X509Certificate.all(in: Array(forged.chainPEM.utf8), path: "", .certificate)
    }

    /// Returns `ROLE/NAME`, or the reason for the refusal. A real handshake must agree.
    func verdict(_ tls: TLSContext, _ caller: Forged) async throws -> String {
        let chain = try Self.chain(caller)
        let (refusal, issuers) = tls.current.trust.verify(chain[0], chain: chain, as: .client, ignoresTime: false)
        let revocation = tls.revocations.withLock { $0.refusal(of: [chain[0]] + issuers) }
        var (problem, uri) = ((refusal ?? revocation)?.text, "")
        do throws(RaftError) { uri = try tls.current.identities.identify(chain[0]) { issuers }.principal.uri } catch {
            problem = problem ?? error.message
        }
        let server = try RPCServer(
            listen: "127.0.0.1:0", tls: tls, group: MultiThreadedEventLoopGroup.singleton, limits: AttackLab.patient)
        var table = ServiceTable()
        table.register(Method(id: 1, name: "Any", purpose: .client, roles: Set(Role.allCases))) { $0.respond([]) }
        server.serve(.client, table)
        server.start()
        try install(caller, as: "caller")
        var raw = RawTLS()
        raw.alpn = RawTLS.protocols(Purpose.client.rawValue)
        (raw.certificateFile, raw.keyFile) = (directory.file("caller.pem"), directory.file("caller.key"))
        #expect(try await raw.connect(to: server.port).isServed == (problem == nil), "\(problem ?? uri)")
        await server.stop()
        return problem ?? String(uri.dropFirst("raft://c/".count))
    }

    func expect(
        _ tls: TLSContext, _ caller: Forged, is identity: String, at place: SourceLocation = #_sourceLocation
    ) async throws {
        let found = try await verdict(tls, caller)
        #expect(found == identity, sourceLocation: place)
    }

    func expect(
        _ tls: TLSContext, _ caller: Forged, refused reason: String, at place: SourceLocation = #_sourceLocation
    ) async throws {
        let found = try await verdict(tls, caller)
        #expect(found.contains(reason), sourceLocation: place)
    }

    /// Registers an open connection, which reloads check again.
    func open(_ tls: TLSContext, _ caller: Forged) throws { tls.live.add(try Self.connection(caller)) }

    static func connection(_ caller: Forged) throws -> LiveConnection {
        let chain = try chain(caller)
        return LiveConnection(
            try chain[0].principal(), leaf: chain[0], chain: chain, verified: chain, as: .client, validUntil: .max,
            drop: { _ in })
    }
}
