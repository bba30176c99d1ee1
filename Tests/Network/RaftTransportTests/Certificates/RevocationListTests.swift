import COpenSSL
import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftTransport

@Suite("A revocation list")
struct RevocationListTests {
    @Test("A list contains its dates, its authority and the revoked certificates, and is valid from slightly earlier")
    func contents() throws {
        let authority = try CertificateAuthority(name: "own")
        let leaf = try authority.issue(Principal(uri: "raft://test/peer/1")).certificate
        let certificates = try X509Certificate.all(in: Array(leaf.utf8), path: "leaf", .certificate)
        let made = try RevocationList.make(
            by: authority.certificate, authority.key, old: nil, adding: certificates, validity: 86_400)
        let list = try #require(try RevocationList.all(in: Array(made.pem().utf8), path: "list").first)
        let now = Int64(Date().timeIntervalSince1970)
        #expect((now - 7200...now).contains(list.lastUpdate))
        #expect(try (now + 86_000...now + 87_000).contains(#require(list.nextUpdate)))
        #expect(list.issuer.contains("own") && list.number == 1 && list.serials == certificates.map(\.serial))
        #expect(list.isSigned(by: authority.certificate))
        #expect(try !list.isSigned(by: CertificateAuthority(name: "own").certificate))
    }

    @Test("OpenSSL finds a revoked certificate in the list, whatever its serial", arguments: [-300, -1, 0, 5, 128])
    func serial(number: Int) throws {
        let authority = try CertificateAuthority(name: "own")
        let leaf = try authority.issue(Principal(uri: "raft://test/peer/1")).certificate
        let certificates = try X509Certificate.all(in: Array(leaf.utf8), path: "leaf", .certificate)
        #expect(ASN1_INTEGER_set(X509_get_serialNumber(certificates[0].pointer), number) == 1)
        let made = try RevocationList.make(
            by: authority.certificate, authority.key, old: nil, adding: certificates, validity: 86_400)
        let list = try #require(try RevocationList.all(in: Array(made.pem().utf8), path: "list").first)
        #expect(X509_CRL_get0_by_cert(list.pointer, nil, certificates[0].pointer) == 1)
        #expect(list.serials == certificates.map(\.serial))
    }

    @Test("A list that is too long to pass on revokes all the same, with a warning", arguments: [3, 20_001])
    func tooLong(count: Int) throws {
        let authority = try CertificateAuthority(name: "own")
        let list = try RevocationList.make(
            by: authority.certificate, authority.key, old: nil, adding: [],
            serials: (0..<count).map { String(0x10_0000 + $0, radix: 16) }, validity: 86_400)
        var set = RevocationSet()
        let signers = ListSigners([authority.certificate])
        set.add([list], signedBy: signers)
        #expect(set.serials.count == count)
        #expect((set.shortfall(of: list, signedBy: signers) == nil) == (count == 3))
        #expect(set.warnings(besides: []).isEmpty == (count == 3) && set.warnings(besides: [list]).isEmpty)
    }

    /// A key in PKCS #8 (RFC 8410, section 7). `algorithm` is the last number of its identifier.
    private func key(algorithm: UInt8) throws -> PrivateKey {
        let header: [UInt8] = [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, algorithm, 4, 0x22, 4, 0x20]
        let text = Data(header + Array(repeating: 7, count: 32)).base64EncodedString()
        let directory = try TestAuthority()
        let path = directory.path("own.key")
        try SecureFile.create(path, "-----BEGIN PRIVATE KEY-----\n\(text)\n-----END PRIVATE KEY-----\n", mode: 0o600)
        return try withExtendedLifetime(directory) { try PrivateKey(file: path) }
    }

    @Test("An Ed25519 key signs lists, although it takes no separate digest")
    func edwardsKey() throws {
        let ed25519 = try key(algorithm: 112)
        let authority = try CertificateAuthority(name: "own")
        let list = try RevocationList.make(by: authority.certificate, ed25519, old: nil, adding: [], validity: 86_400)
        withExtendedLifetime((list, ed25519)) { #expect(X509_CRL_verify(list.pointer, ed25519.pointer) == 1) }
    }

    @Test("A key that cannot sign lists is refused with the reason")
    func unfitKey() throws {
        let x25519 = try key(algorithm: 110)
        let authority = try CertificateAuthority(name: "own")
        let error = try #require(throws: RaftError.self) {
            _ = try RevocationList.make(by: authority.certificate, x25519, old: nil, adding: [], validity: 86_400)
        }
        #expect(error.message.hasPrefix("cannot make a revocation list: "), "\(error.message)")
    }
}
