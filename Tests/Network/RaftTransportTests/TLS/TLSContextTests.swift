import Foundation
import Raft
import RaftTransport
import Testing

@Suite("A TLS context")
struct TLSContextTests {
    let authority: TestAuthority
    init() throws {
        authority = try TestAuthority()
        try authority.ca.issue(Principal(cluster: "c", role: .peer, name: "1"))
            .write(certificate: authority.path("1.pem"), key: authority.path("1.key"))
    }

    /// The error message for these files, or "accepted".
    private func refusal(certificate: String = "1.pem", key: String = "1.key", ca: String = "ca.pem") -> String {
        do throws(RaftError) {
            _ = try TLSContext(
                certificate: authority.path(certificate), key: authority.path(key), ca: authority.path(ca))
            return "accepted"
        } catch {
            #expect(error.code.description == "transport")
            return error.message
        }
    }

    private func write(_ issued: IssuedCertificate) throws {
        try issued.write(certificate: authority.path("x.pem"), key: authority.path("x.key"))
    }

    private func leaf(
        uris: [String], notAfter: Int64 = 3600, notBefore: Int64 = -10, isCA: Bool = false,
        usage: String? = "serverAuth,clientAuth"
    ) throws {
        try write(
            authority.ca.issue(
                name: "x", uris: uris, usage: usage, isCA: isCA, notBefore: notBefore, notAfter: notAfter))
    }

    @Test("Files that fit together are accepted")
    func good() { #expect(refusal() == "accepted") }

    @Test("A missing file is named in the error")
    func missing() {
        #expect(refusal(certificate: "no.pem").contains("certificate file \(authority.path("no.pem")) does not exist"))
        #expect(refusal(key: "no.key").contains("key file \(authority.path("no.key")) does not exist"))
        #expect(refusal(ca: "no.pem").contains("CA file \(authority.path("no.pem")) does not exist"))
    }

    @Test(
        "A key that others may read is refused with the command that fixes it",
        arguments: [0o604, 0o660, 0o644, 0o610] as [mode_t])
    func mode(mode: mode_t) {
        chmod(authority.path("1.key"), mode)
        #expect(refusal().contains("chmod 600 \(authority.path("1.key"))"))
        chmod(authority.path("1.key"), 0o400)
        #expect(refusal() == "accepted")
    }

    @Test("A pipe in place of a file is refused instead of waiting for a writer")
    func pipes() {
        let pipe = authority.path("pipe")
        mkfifo(pipe, 0o600)
        #expect(refusal(certificate: "pipe").contains("certificate file \(pipe) is not a regular file"))
        #expect(refusal(key: "pipe").contains("key file \(pipe) is not a regular file"))
        #expect(refusal(ca: "pipe").contains("CA file \(pipe) is not a regular file"))
    }

    @Test("A key of another certificate is refused")
    func mismatch() throws {
        try leaf(uris: ["raft://c/peer/2"])
        #expect(refusal(key: "x.key").contains("does not belong to certificate"))
    }

    @Test("Files with other contents are refused")
    func garbage() {
        #expect(refusal(certificate: "1.key").contains("holds no certificate"))
        #expect(refusal(ca: "1.key").contains("holds no certificate"))
        chmod(authority.path("1.pem"), 0o600)
        #expect(refusal(key: "1.pem").contains("cannot be read"))
    }

    @Test("An expired certificate is refused")
    func time() throws {
        try leaf(uris: ["raft://c/peer/1"], notAfter: -5)
        #expect(refusal(certificate: "x.pem", key: "x.key").contains("expired"))
    }

    @Test("A certificate that is not valid yet is refused")
    func future() throws {
        try leaf(uris: ["raft://c/peer/1"], notBefore: 1000)
        #expect(refusal(certificate: "x.pem", key: "x.key").contains("not valid yet"))
    }

    @Test("A CA that did not issue the certificate is refused")
    func otherCA() throws {
        let other = try TestAuthority()
        try other.ca.write(certificate: authority.path("other.pem"), key: authority.path("other.key"))
        #expect(refusal(ca: "other.pem").contains("does not verify certificate"))
    }

    @Test(
        "A certificate must have exactly one identity",
        arguments: [
            [], ["raft://c/peer/1", "raft://c/peer/2"], ["https://example.com"],
            ["raft://c/peer/1", "https://example.com"],
        ])
    func identities(uris: [String]) throws {
        try leaf(uris: uris)
        #expect(refusal(certificate: "x.pem", key: "x.key").contains("raft://<cluster>/<role>/<name>"))
    }

    @Test("Intermediate certificates are read from the certificate's file, and are required")
    func chain() throws {
        let root = try Forge.root()
        let leaf = try Forge.leaf("URI:raft://c/peer/1", by: Forge.intermediate("between", by: root))
        for (name, text) in [
            ("root.pem", root.certificatePEM), ("chain.pem", leaf.chainPEM), ("leaf.pem", leaf.certificatePEM),
            ("leaf.key", leaf.keyPEM),
        ] {
            try text.write(toFile: authority.path(name), atomically: false, encoding: .utf8)
        }
        chmod(authority.path("leaf.key"), 0o600)
        #expect(refusal(certificate: "chain.pem", key: "leaf.key", ca: "root.pem") == "accepted")
        #expect(
            refusal(certificate: "leaf.pem", key: "leaf.key", ca: "root.pem").contains("does not verify certificate"))
    }

    @Test("An authority's certificate and one without extended key usage are refused")
    func kinds() throws {
        try leaf(uris: ["raft://c/peer/1"], usage: nil)
        #expect(refusal(certificate: "x.pem", key: "x.key").contains("extended key usage"))
        unlink(authority.path("x.pem"))
        unlink(authority.path("x.key"))
        try leaf(uris: ["raft://c/peer/1"], isCA: true)
        // The CA allows no further CA below it, so either check may fail first.
        #expect(refusal(certificate: "x.pem", key: "x.key") != "accepted")
    }
}
