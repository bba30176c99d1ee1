import Foundation
import NIOPosix
import Raft
import TestSupport
import Testing

@testable import RaftTransport

@Suite("Identities by rules", .live, .timeLimit(.minutes(20)))
struct IdentityRuleTests {
    let directory: TemporaryDirectory
    let own: CertificateAuthority
    let other: CertificateAuthority

    private static let rules = """
        # Members
        spiffe=spiffe://example.org/raft/1  role=peer  name=1
        dns=b.example  authority="own ca"  role=peer  name=2
        dns=c.example  authority="own ca"  role=peer  name=3

        cn="the app"  authority="own ca"  role=client  name=app  # with a space
        cn=ops  authority-file=other.pem  role=admin  name=ops
        spiffe=spiffe://example.org/shop/*  role=client  name=shop
        spiffe=spiffe://example.org/shop/reports  role=client-read  name=reports
        dns=*.Web.example  authority="own ca"  role=client  name=web
        """

    init() throws {
        directory = try TemporaryDirectory()
        (own, other) = (try CertificateAuthority(name: "own ca"), try CertificateAuthority(name: "other ca"))
        try write("ca.pem", try own.certificatePEM() + other.certificatePEM())
        try write("other.pem", try other.certificatePEM())
        try write("rules", Self.rules)
    }

    private func write(_ name: String, _ text: String) throws {
        try Data(text.utf8).write(to: URL(filePath: directory.file(name)))
    }

    private func files(
        _ name: String = "x", uris: [String] = [], hosts: [String] = [], by authority: CertificateAuthority? = nil,
        isCA: Bool = false
    ) throws -> TLSFiles {
        let file = directory.file(UUID().uuidString)
        try (authority ?? own).issue(
            name: name, uris: uris, hosts: hosts, usage: nil, isCA: isCA, notBefore: -60, notAfter: 3600
        )
        .write(certificate: file, key: file + ".key")
        var files = TLSFiles(certificate: file, key: file + ".key", ca: directory.file("ca.pem"))
        files.identities = IdentityFile(directory.file("rules"), cluster: "c")
        return files
    }

    private func identity(_ files: TLSFiles) -> String {
        do throws(RaftError) { return try TLSContext(files).principal.uri } catch { return error.message }
    }

    @Test("A certificate has the identity of the most precise rule for its name and authority, and none without one")
    func matching() throws {
        let cases: [(TLSFiles, String)] = [
            (try files(uris: ["spiffe://example.org/raft/1"]), "raft://c/peer/1"),
            (try files(hosts: ["localhost", "B.example"]), "raft://c/peer/2"),
            (try files("the app"), "raft://c/client/app"),
            (try files("ops", by: other), "raft://c/admin/ops"),
            (try files(uris: ["spiffe://example.org/shop/cart/1"]), "raft://c/client/shop"),
            (try files(uris: ["spiffe://example.org/shop/reports"]), "raft://c/client-read/reports"),
            (try files(hosts: ["a.web.example"]), "raft://c/client/web"),
            (try files("ops"), "not of the authority in line 7"),
            (try files("the app", by: other), "not of the authority"),
            (try files(hosts: ["b.example", "c.example"]), "a certificate has one identity"),
            (try files(hosts: ["a.b.web.example", "web.example"]), "no rule"), (try files("the app 2"), "no rule"),
            (try files(uris: ["spiffe://example.org/shopping"]), "no rule"),
            (try files(uris: ["spiffe://example.org/shop/../raft/1"]), "no rule"),
            (try files(uris: ["spiffe://example.org/raft/1", "spiffe://example.org/x"]), "must be the only one"),
            (try files("ops", by: try CertificateAuthority(name: "other ca")), "another key"),
            (try files("the app", uris: ["raft://c/root/x"]), "has a role that is none of"),
            (try files("the app", isCA: true), "is an authority's"),
        ]
        for (files, expected) in cases { #expect(identity(files).contains(expected), "\(identity(files))") }
        var without = try files("the app")
        without.identities = nil
        #expect(identity(without).contains("--identities"))
    }

    @Test(
        "A wrong rule is refused with its line",
        arguments: [
            ("cn=a role=client name=a", "add authority="),
            ("authority=a issues=client", "use authority-file="), ("issues=client", "needs authority-file="),
            ("authority-file=ca.pem issues=client,none", "issues= takes"), ("authority-key=ab issues=peer", "64 hex"),
            ("cn=a authority-file=ca.pem issues=client", "\"cn\" is none of"),
            ("cn=a authority=a role=client name=*", "needs cn=*"), ("cn=* role=client name=*", "add authority="),
            ("cn=* authority=a role=peer name=*", "one name is one node"),
            ("spiffe=spiffe://A/b role=client name=a", "lower case"),
            ("spiffe=spiffe://a/* role=peer name=1", "one name is one node"),
            ("spiffe=a/b role=client name=a", "is not spiffe://"),
            ("spiffe=spiffe://example.org/raft/1 role=peer name=2", "line 2 makes"), ("cn=a b", "is not KEY=VALUE"),
            ("cn=\"a role=client", "is not closed"), ("spiffe=spiffe://a/b role=root name=a", "role=root is none of"),
            ("spiffe=spiffe://a/b role=peer name=a", "not a node id"),
            ("spiffe=spiffe://a/b name=a", "exactly one role="),
            ("spiffe=spiffe://a/b rol=client", "\"rol\" is none of"),
            ("dns=a.* authority=x role=client name=a", "not a DNS name"),
        ])
    func wrong(line: String, problem: String) throws {
        try write("rules", Self.rules + "\n" + line)
        let message = identity(try files("the app"))
        #expect(message.contains("line 11: ") && message.contains(problem), "\(message)")
    }

    @Test(
        "A file from Windows has the same rules",
        arguments: [String.Encoding.utf8, .utf16LittleEndian, .utf16BigEndian])
    func windows(encoding: String.Encoding) throws {
        let file = IdentityFile("rules", cluster: "c")
        let saved = try #require(
            ("\u{FEFF}" + Self.rules.replacing("\n", with: "\r\n").replacing("  ", with: "\t")).data(using: encoding))
        #expect(
            try IdentityRules(SavedText.repairedText(Array(saved)), of: file) == IdentityRules(Self.rules, of: file))
    }

    @Test("A check names the rule that applies")
    func explained() throws {
        var check = CertificateCheck(ca: directory.file("ca.pem"), cluster: "c", purpose: .client, roles: [.client])
        check.identities = directory.file("rules")
        let findings = try check.findings(try files("the app").certificate)
        #expect(findings.allSatisfy { $0.problem == nil })
        #expect(findings.contains { $0.rule.hasPrefix("is raft://c/client/app by line 6 (cn=the app)") })
    }

    @Test("Both sides of a connection apply the rules, and it ends when its rule is removed")
    func connections() async throws {
        let group = MultiThreadedEventLoopGroup.singleton
        let tls = try TLSContext(try files(uris: ["spiffe://example.org/raft/1"]))
        let server = try RPCServer(listen: "127.0.0.1:0", tls: tls, group: group)
        let method = Method(id: 1, name: "Who", purpose: .client, roles: [.client])
        var table = ServiceTable()
        table.register(method) { $0.respond(Array($0.principal.uri.utf8)) }
        server.serve(.client, table)
        server.start()
        let client = try TLSContext(try files("the app"))
        func connect() async throws -> RPCConnection {
            try await RPCConnection.connect(
                to: "127.0.0.1:\(server.port)", tls: client, purpose: .client, on: group, timeout: .seconds(30))
        }
        let connection = try await connect()
        #expect(try await connection.call(method, [], timeout: .seconds(30)) == Array("raft://c/client/app".utf8))
        #expect(try tls.reload().isEmpty)
        try write("rules", Self.rules.replacing("cn=\"the app\"", with: "cn=gone"))
        #expect(try tls.reload().map(\.principal.name) == ["app"])
        await #expect(throws: RPCStatus.self) { try await connect() }
        await connection.close()
        await server.stop()
    }

    @Test("No call of a client reaches another cluster that has the same rules", arguments: [false, true])
    func otherCluster(isEager: Bool) async throws {
        let group = MultiThreadedEventLoopGroup.singleton
        let server = try RPCServer(
            listen: "127.0.0.1:0", tls: try TLSContext(try files(uris: ["spiffe://example.org/raft/1"])), group: group)
        let (method, served) = (Method(id: 1, name: "Put", purpose: .client, roles: [.client]), Locked(0))
        var table = ServiceTable()
        table.register(method) { call in
            served.withLock { $0 += 1 }
            call.respond([])
        }
        server.serve(.client, table)
        server.start()
        var files = try files("the app")
        files.identities = IdentityFile(directory.file("rules"), cluster: "staging")
        let (tls, address) = (try TLSContext(files), "127.0.0.1:\(server.port)")
        for _ in 1...20 {
            let error = await #expect(throws: RPCStatus.self) {
                let connection =
                    isEager
                    ? try await RPCConnection.connectEagerly(
                        to: address, tls: tls, purpose: .client, on: group, timeout: .seconds(30))
                    : try await RPCConnection.connect(
                        to: address, tls: tls, purpose: .client, on: group, timeout: .seconds(30))
                _ = try await connection.call(method, [], timeout: .seconds(30))
            }
            #expect(error?.code == .unauthenticated && error?.wasSent == false)
            #expect(error?.message.contains("the node is of cluster \"c\", not \"staging\"") == true)
        }
        await server.stop()
        #expect(served.withLock { $0 } == 0)
    }

    @Test("The certificates that we issue to clients have no common name, which etcd's proxy would refuse")
    func issued() throws {
        let issued = try own.issue(try Principal(cluster: "c", role: .client, name: String(repeating: "n", count: 63)))
        #expect(
            try X509Certificate.all(in: Array(issued.certificate.utf8), path: "", .certificate)[0].commonName == nil)
    }
}
