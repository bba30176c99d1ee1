import COpenSSL
import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftTransport

@Suite("Intermediates in the CA file, and revocation lists", .live, .timeLimit(.minutes(20)))
struct TrustStoreTests {
    let lab: TrustLab
    init() throws { lab = try TrustLab() }

    private func der(_ pem: String) throws -> Data {
        try #require(Data(base64Encoded: pem.split(separator: "\n").dropFirst().dropLast().joined()))
    }

    @Test("An intermediate is trusted without its root, within its dates and usages")
    func anchor() async throws {
        let expired = try Forge.intermediate("expired", by: lab.root, notAfter: -2)
        let forServers = try Forge.intermediate(
            "servers", by: lab.root, Forge.authorityExtensions + [(NID_ext_key_usage, "serverAuth")])
        let stray = try lab.leaf("admin/a", by: lab.team)
        try lab.write("ca.pem", lab.platform, expired, forServers, stray)
        let tls = try lab.start()
        try await lab.expect(tls, lab.leaf("client/a", by: lab.platform), is: "client/a")
        try await lab.expect(tls, lab.leaf("client/a", by: lab.root), refused: "none of the authorities")
        try await lab.expect(tls, stray, refused: "none of the authorities")
        try await lab.expect(tls, lab.leaf("client/a", by: expired), refused: "has expired")
        try await lab.expect(tls, lab.leaf("client/a", by: forServers), refused: "purpose")
    }

    @Test("An intermediate without its root needs only its own list", arguments: [false, true])
    func anchorList(hasListOfRoot: Bool) async throws {
        let revoked = try lab.leaf("client/a", by: lab.platform)
        try lab.write("ca.pem", lab.platform)
        try lab.write(
            "crl", Forge.list(of: lab.platform, revoking: [revoked]) + (hasListOfRoot ? Forge.list(of: lab.root) : ""))
        let tls = try lab.start()
        try await lab.expect(tls, lab.leaf("client/b", by: lab.platform), is: "client/b")
        try await lab.expect(tls, revoked, refused: "revoked")
        let unlisted = try Forge.intermediate("low", by: lab.platform)
        try await lab.expect(tls, lab.leaf("client/b", by: unlisted), refused: "no revocation list")
    }

    @Test("An intermediate beside its root completes chains, and the root can revoke it")
    func link() async throws {
        try lab.write("ca.pem", lab.platform, lab.team, lab.root)
        try lab.writeLists(revoking: [lab.team])
        try lab.write("rules", "cn=leaf authority=root role=client name=a")
        let tls = try lab.start()
        try await lab.expect(tls, Forge.leaf(nil, by: lab.platform).alone, is: "client/a")
        try await lab.expect(tls, Forge.leaf(nil, by: lab.team), refused: "revoked")
    }

    @Test("A list that was accepted for one authority is not accepted for its namesake")
    func remembered() async throws {
        try lab.writeLists()
        let tls = try lab.start()
        try await lab.expect(tls, lab.leaf("client/a", by: lab.team), is: "client/a")
        let namesake = try Forge.intermediate("team", by: lab.root)
        try await lab.expect(tls, lab.leaf("client/a", by: namesake), refused: "CRL signature")
    }

    @Test("Lists may be DER and larger than other files, and an unchanged file is not parsed again")
    func large() async throws {
        let revoked = try lab.leaf("client/a", by: lab.platform)
        let list = try der(
            Forge.list(of: lab.platform, revoking: Array(repeating: lab.team, count: 45_000) + [revoked]))
        #expect(list.count > SecureFile.maximumBytes)
        try (der(Forge.list(of: lab.root)) + list).write(to: URL(filePath: lab.directory.file("crl")))
        let tls = try lab.start()
        let before = tls.current.trust.lists?.last
        _ = try tls.reload()
        #expect(tls.status.revokedCount == 2 && tls.current.trust.lists?.last === before)
        try await lab.expect(tls, lab.leaf("client/b", by: lab.platform), is: "client/b")
        try await lab.expect(tls, revoked, refused: "revoked")
    }

    @Test("No list of a cut or mixed file is skipped silently")
    func damaged() throws {
        let pem = try Forge.list(of: lab.root)
        let (text, binary) = (Array(pem.utf8), Array(try der(pem)))
        let cut = Array(binary.dropLast())
        for bytes in [cut, binary + cut, binary + text, text + binary] {
            #expect(throws: RaftError.self) { try RevocationList.all(in: bytes, path: "crl") }
        }
    }
}
