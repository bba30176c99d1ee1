import Foundation
import Raft
import TestSupport
import Testing

@testable import RaftTransport

@Suite("A list in a file of trust counts, or is named", .live, .timeLimit(.minutes(20)))
struct ListsInFilesTests {
    private let lab: TrustLab
    private let leaver: Forged
    private let twin: Forged
    /// Its signer is in no file of the node.
    private let list: String

    init() throws {
        lab = try TrustLab()
        leaver = try lab.leaf("client/app", by: lab.team)
        twin = try lab.leaf("client/app", by: lab.team)
        list = try Forge.list(of: lab.team, revoking: [leaver])
    }

    private var check: CertificateCheck {
        CertificateCheck(ca: lab.files.ca, crl: lab.files.crl, cluster: "c", purpose: .client, roles: [.client])
    }

    /// The handshake and `cert verify` must agree.
    private func isAdmitted(_ caller: Forged, by tls: TLSContext) async throws -> Bool {
        let isAdmitted = try await lab.verdict(tls, caller) == "client/app"
        let problems = try check.findings(lab.directory.file("caller.pem")).compactMap(\.problem)
        #expect(problems.isEmpty == isAdmitted, "\(problems)")
        return isAdmitted
    }

    @Test("The list of a caller's intermediate counts in the CA file, also for open connections")
    func inCAFile() async throws {
        let tls = try lab.start()
        for caller in [leaver, twin] { try lab.open(tls, caller) }
        try lab.write("ca.pem", lab.root.certificatePEM + list)
        #expect(try tls.reload().count == 1)
        #expect(try await !isAdmitted(leaver, by: tls))
        #expect(try await isAdmitted(twin, by: tls))
        #expect(tls.status.skippedListCount == 0)
    }

    @Test("Each of its lists in --crl counts, although OpenSSL chooses only one")
    func inListFile() async throws {
        let later = try [lab.root, lab.platform, lab.team].map { try Forge.list(of: $0, notBefore: -5) }
        try lab.write("crl", later.joined() + list)
        let tls = try lab.start()
        #expect(try await !isAdmitted(leaver, by: tls))
        #expect(try await isAdmitted(twin, by: tls))
    }

    @Test("The list of another intermediate with the same name revokes nothing")
    func namesake() async throws {
        let namesake = try Forge.intermediate("team", by: lab.root)
        try lab.write("ca.pem", lab.root.certificatePEM + Forge.list(of: namesake, revoking: [leaver]))
        #expect(try await isAdmitted(leaver, by: lab.start()))
    }

    @Test("A CA file that is half written reinstates nothing")
    func halfWritten() async throws {
        try lab.write("ca.pem", lab.root.certificatePEM + list)
        let tls = try lab.start()
        for text in ["", lab.root.certificatePEM + String(list.prefix(100))] {
            try lab.write("ca.pem", text)
            _ = tls.load()
            try await lab.expect(tls, leaver, refused: "revoked")
        }
    }

    @Test("A later list that omits the certificate reinstates nothing, also after a restart")
    func laterList() async throws {
        try lab.write("ca.pem", lab.root.certificatePEM + list)
        let tls = try lab.start()
        try lab.write("ca.pem", lab.root.certificatePEM + Forge.list(of: lab.team))
        _ = try tls.reload()
        var known = KnownRevocations()
        known.update(from: [tls])
        for context in [tls, try TLSContext(lab.files, keptLists: known.lists)] {
            try await lab.expect(context, leaver, refused: "revoked")
        }
    }

    @Test("A node starts with a list that cannot count, and warns until it is gone")
    func warnings() throws {
        let cases: [(appended: Data, warning: String)] = [
            (Data(try Forge.list(of: lab.root, holding: [lab.team]).utf8), "on hold"),
            (Data(try Forge.list(of: Forge.root()).utf8), "has not signed it"),
        ]
        for (appended, warning) in cases {
            try (Data(lab.root.certificatePEM.utf8) + appended).write(to: URL(fileURLWithPath: lab.files.ca))
            let tls = try lab.start()
            #expect(tls.status.skippedListCount == 1)
            #expect(tls.status.problem(now: TLSContext.now)?.contains(warning) == true)
            #expect(check.warnings.contains { $0.contains(warning) })
            try lab.write("ca.pem", lab.root)
            _ = try tls.reload()
            #expect(tls.status.skippedListCount == 0)
        }
    }

    private func save(_ data: Data, as name: String) throws {
        try data.write(to: URL(fileURLWithPath: lab.directory.file(name)))
    }

    private func utf16(_ text: String) throws -> Data {
        try #require(("\u{FEFF}" + text).data(using: .utf16LittleEndian))
    }

    @Test("A list that was altered, or is wrapped so that OpenSSL skips it, stops a start")
    func hidden() throws {
        let (authority, file) = (try CertificateAuthority(name: "other"), lab.directory.file("other.crl"))
        _ = try authority.revoke([], serials: ["01"], in: file, validity: .seconds(3600))
        let own = try String(contentsOfFile: file, encoding: .utf8)
        let trusted = try lab.root.certificatePEM + authority.certificatePEM()
        var lines = own.split(separator: "\n").map(String.init)
        let bare = lines.dropFirst().dropLast().joined(separator: "\n")
        // This line is a part of the signature, and does not end it.
        let line = lines[lines.count - 3]
        lines[lines.count - 3] = line.dropLast() + (line.hasSuffix("A") ? "B" : "A")
        let cases = [
            (lines.joined(separator: "\n"), "changed after it was signed"), (bare, "without intact BEGIN"),
            (own.replacing(" ", with: "\u{A0}"), "without intact BEGIN"),
            (own.replacing("X509 CRL", with: "PKCS7"), "PKCS #7"),
        ]
        for (appended, reason) in cases {
            try lab.write("ca.pem", trusted + appended + "\n")
            let error = #expect(throws: RaftError.self) { try lab.start() }
            #expect(error?.message.contains(reason) == true, "\(reason)")
        }
    }

    @Test("Files count however they were saved, pasted or joined")
    func savedByHand() async throws {
        let root = lab.root.certificatePEM
        let indented = (root + list).split(separator: "\n").map { "  \($0) \n\n" }.joined()
        let forms = try [
            Data(indented.utf8), Data((root.dropLast() + list).utf8), Data("\u{FEFF}\(root)\u{FEFF}\(list)".utf8),
            Data((root + list).replacing("\n", with: "\r").utf8), Data([35, 0xFC, 10] + (root + list).utf8),
            utf16((root + list).replacing("\n", with: "\r\n")), utf16(root) + utf16(list),
        ]
        for name in ["own.pem", "own.key"] {
            try save(utf16(String(contentsOfFile: lab.directory.file(name), encoding: .utf8)), as: name)
        }
        for form in forms {
            try save(form, as: "ca.pem")
            try await lab.expect(lab.start(), leaver, refused: "revoked")
        }
    }

    @Test(
        "A list that cannot be read stops a start, and a running node keeps what it had", arguments: ["ca.pem", "crl"])
    func unreadable(name: String) async throws {
        if name == "crl" { try lab.writeLists() }
        let good = try String(contentsOfFile: lab.directory.file(name), encoding: .utf8)
        let tls = try lab.start()
        let base64: String = list.split(separator: "\n").dropFirst().dropLast().joined()
        let der = try #require(Data(base64Encoded: base64))
        let damaged = [
            "-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n", list.replacing("X509 CRL", with: "CRL"),
            String(list.dropFirst(3)), String(list.prefix(100)), "# Ann has left" + list,
        ]
        var forms = damaged.map { Data((good + $0).utf8) }
        forms += try [Data(good.utf8) + der, Data(good.utf8) + utf16(list), utf16(good) + Data(list.utf8)]
        forms.append(try utf16(good) + Data((list + "\n").utf8))
        for form in forms {
            try save(form, as: name)
            let error = #expect(throws: RaftError.self) { try lab.start() }
            #expect(error?.message.contains(lab.directory.file(name)) == true)
            #expect(throws: RaftError.self) { try tls.reload() }
            try await lab.expect(tls, twin, is: "client/app")
        }
        try lab.write(name, good)
        _ = try tls.reload()
    }
}
