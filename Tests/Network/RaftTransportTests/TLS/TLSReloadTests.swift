import Raft
import TestSupport
import Testing

@testable import RaftTransport

@Suite("Each certificate file is reloaded on its own", .live, .timeLimit(.minutes(20)))
struct TLSReloadTests {
    let lab: TrustLab
    private static let scopes = "authority-file=platform.pem issues=peer\nauthority-file=team.pem issues=client\n"

    init() throws {
        lab = try TrustLab()
        try lab.write("rules", Self.scopes)
    }

    @Test(
        "A file that is damaged or does not fit is reported, and all others are loaded",
        arguments: ["own.pem", "ca.pem", "crl", "rules", "platform.pem"], [false, true])
    func oneBad(bad: String, isDamaged: Bool) throws {
        try lab.writeLists()
        let tls = try lab.start()
        let (before, stranger) = (tls.certificate.fingerprint, try Forge.root("stranger"))
        let leaver = try lab.leaf("client/leaver", by: lab.team)
        try lab.open(tls, leaver)
        try lab.install(lab.leaf("peer/1", by: lab.platform))
        try lab.write("ca.pem", lab.root, lab.team)
        try lab.writeLists(revoking: [leaver])
        try lab.write("rules", Self.scopes + "cn=a authority=root role=client name=a")
        try lab.write("platform.pem", lab.platform, Forge.intermediate("next", by: lab.root))
        switch bad {
        case _ where isDamaged: try lab.write(bad, "damaged")
        case "own.pem": try lab.install(lab.leaf("peer/1", by: lab.team))
        case "crl": try lab.writeLists(revoking: [leaver], notBefore: -500, notAfter: -2)
        case "rules": try lab.write(bad, "authority-file=platform.pem issues=client")
        default: try lab.write(bad, stranger)
        }
        let error = try #require(throws: RaftError.self) { try tls.reload() }
        #expect(error.message.contains(lab.directory.file(bad)) && tls.status.lastFailure == error.message)
        let now = tls.current.contents
        let loaded = [
            "own.pem": tls.certificate.fingerprint != before, "ca.pem": now.authorities.count == 2,
            "crl": now.lists?.all.contains { $0.count > 0 } == true, "rules": now.rules.rules.count == 1,
            "platform.pem": now.authorityFiles[lab.directory.file("platform.pem")]?.count == 2,
        ]
        #expect(loaded.filter { !$0.value }.map(\.key) == [bad])
        // An outdated list revokes all the same.
        #expect(tls.status.droppedCount == (bad == "crl" && isDamaged ? 0 : 1))
        #expect(throws: RaftError.self) { try lab.start() }
    }

    @Test("Files that fit only together are loaded together, beside a bad one")
    func together() throws {
        let tls = try lab.start()
        let next = try Forge.root("next")
        try lab.install(lab.leaf("peer/1", by: next))
        for name in ["ca.pem", "platform.pem"] { try lab.write(name, next) }
        try lab.write("rules", "authority-file=platform.pem issues=none")
        #expect(tls.load().failure?.message.hasSuffix("not loaded: \(lab.directory.file("rules"))") == true)
        #expect(tls.certificate.issuer == "CN=next")
    }

    @Test("A list in use that has expired does not block a renewal, which ends no connection")
    func expiredList() throws {
        try lab.writeLists(notAfter: -2)
        let files = lab.files
        let old = try TLSMaterial(files, TLSCheck(TLSReading(files).complete(), files, runningAs: nil))
        try lab.install(lab.leaf("peer/1", by: lab.platform))
        let reload = TLSReload(TLSReading(files, after: old.contents), files, replacing: old)
        let new = try #require(reload.material)
        #expect(new.certificate.fingerprint != old.certificate.fingerprint)
        #expect(reload.failure?.message.contains("past its next update") == true)
        let connection = try TrustLab.connection(lab.leaf("client/a", by: lab.team))
        #expect(new.expulsion(of: connection) == nil)
        #expect(new.trust.refusal(of: connection.leaf, chain: connection.chain, as: .client)?.rule == .revocation)
    }

    @Test(
        "A member loads a certificate of a new authority only when that does not shut out the old one",
        arguments: ["# no rules", "cn=a authority=root role=client name=a"])
    func newAuthority(rules: String) async throws {
        let next = try Forge.root("next")
        try lab.write("ca.pem", lab.root, next)
        try lab.write("rules", rules)
        let tls = try lab.start()
        let before = tls.certificate.fingerprint
        try lab.install(lab.leaf("peer/1", by: next))
        let error = try #require(throws: RaftError.self) { try tls.reload() }
        #expect(error.message.contains("give both authorities a line") && tls.certificate.fingerprint == before)
        try lab.write("rules", rules + "\nauthority-file=ca.pem issues=peer,rules")
        _ = try tls.reload()
        #expect(tls.certificate.fingerprint != before)
        try await lab.expect(tls, lab.leaf("peer/2", by: lab.platform), is: "peer/2")
    }

    @Test("Authority files are watched, also one that does not exist yet")
    func watched() async throws {
        let tls = try lab.start()
        let next = try Forge.intermediate("next", by: lab.root)
        try lab.write("team.pem", next)
        tls.reloadIfChanged()
        try await lab.expect(tls, lab.leaf("client/a", by: next), is: "client/a")
        try await lab.expect(tls, lab.leaf("client/a", by: lab.team), refused: "has no scope")

        try lab.write("rules", "authority-file=ca.pem issues=peer,admin\nauthority-file=late.pem issues=client")
        tls.reloadIfChanged()
        #expect(tls.status.lastFailure?.contains("late.pem") == true)
        #expect(tls.watched.contains { $0.path == lab.directory.file("late.pem") })
        try await lab.expect(tls, lab.leaf("admin/a", by: lab.team), refused: "has no scope")
        try lab.write("late.pem", lab.team)
        tls.reloadIfChanged()
        #expect(tls.status.lastFailure == nil)
        try await lab.expect(tls, lab.leaf("client/a", by: lab.team), is: "client/a")
    }

    @Test("A rule with an unknown authority matches nothing and is reported, after a reload as after a start")
    func unknownAuthority() async throws {
        let running = try lab.start()
        try lab.write("rules", Self.scopes + "cn=leaf authority=Root role=client name=a")
        _ = try running.reload()
        for tls in [running, try lab.start()] {
            let problem = tls.status.problem(now: TLSContext.now) ?? ""
            #expect(problem.contains("line 3: the CA file has no authority") && problem.contains("it has CN=root"))
            try await lab.expect(tls, Forge.leaf(nil, by: lab.team), refused: "not of the authority")
        }
        var files = lab.files
        var check = CertificateCheck(ca: files.ca, cluster: "c", purpose: .peer, roles: [.peer])
        check.identities = files.identities?.path
        #expect(throws: RaftError.self) { try check.findings(files.certificate) }

        try lab.write("other.pem", Forge.root("Root"))
        files.identities?.otherCA = lab.directory.file("other.pem")
        #expect(try TLSContext(files).status.warnings == [])
    }

    @Test(
        "A new authority waits for the first scopes, or for its rule",
        arguments: [
            "authority-file=new.pem issues=clients", "authority-file=absent.pem issues=client",
            "authority-file=new.pem issues=client", "cn=a authority=new role=clients name=a",
        ])
    func waitsForScopes(rules: String) throws {
        try lab.write("rules", "")
        let (tls, new) = (try lab.start(), try Forge.root("new"))
        try lab.write("new.pem", new)
        try lab.write("ca.pem", lab.root, new)
        try lab.write("rules", rules)
        #expect(tls.load().failure?.message.contains("not loaded: \(lab.directory.file("ca.pem"))") == true)
        #expect(tls.current.contents.authorities.count == 1)
        try lab.write("rules", Self.scopes + "authority-file=new.pem issues=client")
        _ = try tls.reload()
        #expect(tls.current.contents.authorities.count == 2)
    }

    @Test("An empty identities file does not remove the scopes")
    func emptied() async throws {
        let tls = try lab.start()
        try lab.write("rules", "")
        #expect(tls.load().failure?.message.contains("is empty") == true)
        try await lab.expect(tls, lab.leaf("admin/a", by: lab.team), refused: "outside the scope")
        try lab.write("rules", "# No scopes.")
        _ = try tls.reload()
        #expect(tls.current.contents.rules.scopes.isEmpty)
    }

    @Test("An empty identities file does not free an authority from its rules")
    func emptiedRules() async throws {
        try lab.write("rules", "cn=a authority-file=team.pem role=client name=a")
        let tls = try lab.start()
        try lab.write("rules", "")
        #expect(tls.load().failure?.message.contains("is empty") == true)
        try await lab.expect(tls, lab.leaf("admin/a", by: lab.team), refused: "has no scope")
    }

    @Test("A certificate that is not valid yet is read again as soon as it is")
    func early() throws {
        let tls = try lab.start()
        try lab.install(Forge.leaf("URI:raft://c/peer/1", by: lab.platform, notBefore: 3000))
        #expect(tls.load().failure != nil)
        #expect(!tls.isReloadDue(now: UTC.now) && tls.isReloadDue(now: UTC.now + 3001))
        try lab.install(lab.leaf("peer/1", by: lab.platform))
        _ = try tls.reload()
        #expect(!tls.isReloadDue(now: .max))
    }

    @Test("A list that is older, or not valid yet, leaves the one in use", arguments: [-9000, 3000])
    func listOfAnotherTime(date: Int) async throws {
        let leaver = try lab.leaf("client/leaver", by: lab.team)
        try lab.writeLists(revoking: [leaver])
        let tls = try lab.start()
        let others = try Forge.list(of: lab.root) + Forge.list(of: lab.platform)
        try lab.write("crl", others + Forge.list(of: lab.team, notBefore: date))
        #expect(tls.load().failure?.message.contains(date < 0 ? "is older" : "not valid before") == true)
        #expect(tls.isReloadDue(now: UTC.now + 3001) == (date > 0))
        try await lab.expect(tls, leaver, refused: "revoked")
    }

    @Test("A file that keeps changing does not keep the others from being read")
    func restless() {
        let stamps = [FileStamp("/"), FileStamp("/dev/null")]
        var rules = ReloadRules(read: [nil, nil])
        let looks = (0..<ReloadRules.maximumUnsettledLooks).map { rules.check([stamps[0], stamps[$0 % 2]]) }
        #expect(looks.firstIndex(of: true) == looks.count - 1)
    }
}
