import COpenSSL
import Raft
import TestSupport
import Testing

@testable import RaftTransport

@Suite("What an authority may issue", .live, .timeLimit(.minutes(20)))
struct AuthorityScopeTests {
    let lab: TrustLab
    init() throws { lab = try TrustLab() }

    private func start(_ lines: String...) throws -> TLSContext {
        try lab.write("rules", lines.joined(separator: "\n"))
        return try lab.start()
    }

    private func named(_ name: String, by issuer: Forged) throws -> Forged {
        try Forge.leaf(nil, by: issuer, subject: name)
    }

    private func signer(of domain: String, by issuer: Forged? = nil) throws -> Forged {
        try Forge.make(
            domain, by: issuer, Forge.authorityExtensions + [(NID_subject_alt_name, "URI:spiffe://\(domain)")])
    }

    @Test("An intermediate escapes its scope neither through its root nor through an authority of its own")
    func nearest() async throws {
        let tls = try start(
            "authority-file=ca.pem issues=peer,admin", "authority-file=team.pem issues=client,metrics",
            "cn=ops authority=root role=admin name=ops", "cn=boss authority-file=team.pem role=admin name=boss")
        try await lab.expect(tls, lab.leaf("client/a", by: lab.team), is: "client/a")
        try await lab.expect(tls, named("ops", by: lab.platform), is: "admin/ops")
        let below = try Forge.intermediate("platform", by: lab.team)
        for caller in try ["admin/a", "peer/2", "backup/a"].map({ try lab.leaf($0, by: lab.team) }) + [
            lab.leaf("admin/a", by: below), named("ops", by: lab.team), named("boss", by: lab.team),
        ] {
            try await lab.expect(tls, caller, refused: "outside the scope of CN=team in line 2")
        }
        #expect(tls.status.warnings == [])
    }

    @Test(
        "An authority can be limited to the rules that name it",
        arguments: ["", "authority-file=team.pem issues=rules"])
    func onlyRules(scope: String) async throws {
        let tls = try start(
            "authority-key=\(TrustLab.chain(lab.platform)[0].keyHash.uppercased()) issues=peer,client", scope,
            "cn=shop authority-file=team.pem role=client name=shop", "spiffe=spiffe://a/b role=client name=b")
        try await lab.expect(tls, named("shop", by: lab.team), is: "client/shop")
        try await lab.expect(tls, lab.leaf("client/billing", by: lab.team), refused: "scope")
        try await lab.expect(tls, Forge.leaf("URI:spiffe://a/b", by: lab.team), refused: "scope")
    }

    @Test(
        "An authority that was trusted for one client issues nothing else",
        arguments: ["authority=other", "authority-file=other.pem"], ["", "authority-file=root.pem issues=peer,admin"])
    func oneClient(authority: String, scope: String) async throws {
        let other = try Forge.root("other")
        try lab.write("other.pem", other)
        try lab.write("root.pem", lab.root)
        try lab.write("ca.pem", lab.root, other)
        let rules = ["cn=shop \(authority) role=client name=shop", "cn=ops authority=root role=admin name=ops", scope]
        let tls = try start(rules.joined(separator: "\n"))
        try await lab.expect(tls, named("shop", by: other), is: "client/shop")
        try await lab.expect(tls, lab.leaf("admin/a", by: lab.platform), is: "admin/a")
        for issuer in [other, try Forge.intermediate("below", by: other)] {
            for identity in ["admin/a", "peer/2", "client/billing"] {
                try await lab.expect(tls, lab.leaf(identity, by: issuer), refused: "only what rules such as line 1")
            }
        }
        #expect(tls.status.warnings == [])
    }

    @Test(
        "An authority gains nothing when its only rule is removed or misspelt, or the file is empty",
        arguments: ["# no rules", "cn=shop authority=otehr role=client name=shop", ""])
    func lostRule(rules: String) async throws {
        let other = try Forge.root("other")
        try lab.write("ca.pem", lab.root, other)
        let tls = try start(rules)
        try await lab.expect(tls, lab.leaf("admin/a", by: lab.team), is: "admin/a")
        for issuer in [other, try Forge.intermediate("below", by: other)] {
            for identity in ["admin/a", "peer/2", "client/shop"] {
                try await lab.expect(tls, lab.leaf(identity, by: issuer), refused: "is not that of this member")
            }
        }
        #expect(tls.status.warnings.joined().contains("and from no other"))
    }

    @Test("An intermediate that a rule names inherits nothing from its root, but can have a scope")
    func namedIntermediate() async throws {
        let rule = "cn=shop authority-file=team.pem role=client name=shop"
        let (root, admin) = ("authority-file=ca.pem issues=peer,admin", try lab.leaf("admin/a", by: lab.team))
        try await lab.expect(start(rule, root), admin, refused: "has no scope")
        try await lab.expect(start(rule, root, "authority-file=team.pem issues=admin"), admin, is: "admin/a")
    }

    @Test("A client of another authority accepts the nodes, although a rule names theirs")
    func clientOfOther() async throws {
        try lab.install(lab.leaf("client/shop", by: lab.team))
        let tls = try start("cn=a authority-file=platform.pem role=client name=a")
        let chain = try TrustLab.chain(lab.leaf("peer/1", by: lab.platform))
        #expect(try tls.current.identities.identify(chain[0]) { Array(chain.dropFirst()) }.principal.node == 1)
    }

    @Test("A narrower scope ends open connections")
    func narrowed() throws {
        let tls = try start()
        try lab.open(tls, lab.leaf("admin/a", by: lab.team))
        try lab.open(tls, lab.leaf("admin/b", by: lab.platform))
        try lab.write("rules", "authority-file=ca.pem issues=peer,admin\nauthority-file=team.pem issues=none")
        #expect(try tls.reload().map(\.principal.name) == ["a"])
    }

    @Test("A chain file stands for its lowest authority, in any order and with a missing link")
    func chainFile() async throws {
        let low = try Forge.intermediate("low", by: lab.platform)
        let good = try named("a", by: low)
        for file in [[low, lab.platform, lab.root], [lab.root, lab.platform, low, good], [low, lab.root]] {
            try lab.write("chain.pem", low.keyPEM + file.map(\.certificatePEM).joined())
            let tls = try start("cn=a authority-file=chain.pem role=client name=a")
            try await lab.expect(tls, good, is: "client/a")
            for other in [lab.team, lab.platform] {
                try await lab.expect(tls, named("a", by: other), refused: "not of the authority")
            }
        }
    }

    @Test("Several authorities without scopes keep working, with a warning")
    func unscoped() async throws {
        #expect(try start().status.warnings == [])
        #expect(try start("cn=a authority-file=platform.pem role=client name=a").status.warnings.count == 1)
        try lab.write("ca.pem", lab.platform, lab.root)
        let tls = try start()
        #expect(tls.status.problem(now: TLSContext.now)?.contains("have no scope (CN=platform; CN=root)") == true)
        try await lab.expect(tls, lab.leaf("admin/a", by: lab.team), is: "admin/a")
        try await lab.expect(
            start("authority-file=ca.pem issues=peer,admin"), lab.leaf("admin/a", by: lab.team), refused: "has no scope"
        )
    }

    @Test("An authority gains nothing from having the name of one with a scope")
    func namesake() async throws {
        let namesake = try Forge.root()
        try lab.write("ca.pem", lab.root, namesake)
        let tls = try start(
            "authority-file=platform.pem issues=peer,admin", "cn=ops authority=root role=admin name=ops")
        try await lab.expect(tls, named("ops", by: lab.platform), is: "admin/ops")
        let caller = try Forge.leaf(nil, by: namesake, subject: "ops", extra: [(NID_authority_key_identifier, "keyid")])
        try await lab.expect(tls, caller, refused: "has no scope")
        #expect(tls.status.warnings.joined().contains("line 2: several keys"))
    }

    @Test("A SPIFFE id counts only from its own trust domain", arguments: ["", "authority-file=ca.pem"])
    func trustDomains(authority: String) async throws {
        let (own, partner) = (try signer(of: "a.org"), try signer(of: "b.org"))
        try lab.write("ca.pem", lab.root, own, partner)
        let tls = try start("spiffe=spiffe://a.org/ops \(authority) role=admin name=ops")
        let id = "URI:spiffe://a.org/ops"
        try await lab.expect(tls, Forge.leaf(id, by: own), is: "admin/ops")
        let pretender = try Forge.intermediate(
            "pretender", by: partner, Forge.authorityExtensions + [(NID_subject_alt_name, "URI:spiffe://a.org")])
        for other in [partner, pretender, lab.root, try signer(of: "c.org", by: own)] {
            try await lab.expect(tls, Forge.leaf(id, by: other), refused: "no authority of the trust domain")
        }
        #expect(tls.status.warnings.joined().contains("several trust domains") == authority.isEmpty)
    }

    @Test("Trust domains under one root stay apart, unless a rule names the other's authority")
    func sharedRoot() async throws {
        let (own, partner) = (try signer(of: "a.org", by: lab.root), try signer(of: "b.org", by: lab.root))
        try lab.write("partner.pem", partner)
        let tls = try start(
            "spiffe=spiffe://a.org/x role=client name=x",
            "spiffe=spiffe://a.org/y authority-file=partner.pem role=client name=y")
        try await lab.expect(tls, Forge.leaf("URI:spiffe://a.org/x", by: own), is: "client/x")
        try await lab.expect(tls, Forge.leaf("URI:spiffe://a.org/x", by: partner), refused: "trust domain")
        try await lab.expect(tls, Forge.leaf("URI:spiffe://a.org/y", by: partner), is: "client/y")
    }

    @Test("A SPIFFE certificate may not sign", arguments: ["keyCertSign", "cRLSign"])
    func signing(usage: String) async throws {
        let extensions = [
            (NID_basic_constraints, "CA:FALSE"), (NID_key_usage, "digitalSignature,\(usage)"),
            (NID_subject_alt_name, "URI:spiffe://a/b"),
        ]
        try await lab.expect(
            start("spiffe=spiffe://a/b role=client name=b"), Forge.make("b", by: lab.root, extensions),
            refused: "SPIFFE forbids")
    }

    @Test("A rule takes the name from the certificate, but never one that is invalid, ambiguous or another rule's")
    func takenNames() async throws {
        let tls = try start(
            "cn=* authority-file=team.pem role=client name=*", "cn=api authority=root role=client name=apiserver",
            "spiffe=spiffe://a/ns/* role=client name=ns-*", "dns=*.web authority=root role=client-read name=*",
            "cn=* authority-file=platform.pem role=admin name=star", "authority-file=ca.pem issues=peer,admin",
            "authority-file=team.pem issues=client,client-read")
        try await lab.expect(tls, named("shop", by: lab.team), is: "client/shop")
        try await lab.expect(tls, named("api", by: lab.team), is: "client/apiserver")
        try await lab.expect(tls, Forge.leaf("URI:spiffe://a/ns/shop/sa/x", by: lab.team), is: "client/ns-shop")
        try await lab.expect(tls, Forge.leaf("DNS:Blog.web", by: lab.team), is: "client-read/blog")
        try await lab.expect(tls, Forge.leaf("DNS:a.web,DNS:b.web", by: lab.team), refused: "has one identity")
        try await lab.expect(tls, named("shop", by: lab.platform), refused: "not of the authority")
        for name in ["apiserver", "../admin/x", "a b", "*", String(repeating: "n", count: 64)] {
            try await lab.expect(tls, named(name, by: lab.team), refused: "gets no name by line 1")
        }
    }
}
