import Raft
import TestSupport
import Testing

@testable import RaftTransport

@Suite("A revocation holds, wherever its list comes from", .live, .timeLimit(.minutes(20)))
struct RevocationSetTests {
    private let lab: TrustLab
    private let leaver: Forged
    private let other: Forged

    init() throws {
        lab = try TrustLab()
        try lab.write("ca.pem", lab.root, lab.platform, lab.team)
        (leaver, other) = (try lab.leaf("client/leaver", by: lab.team), try lab.leaf("client/other", by: lab.team))
    }

    private func lists(_ text: String) -> [RevocationList] { RevocationList.embedded(in: Array(text.utf8)) }

    @Test("A later list that omits a certificate does not reinstate it")
    func laterList() async throws {
        try lab.writeLists(revoking: [leaver])
        let tls = try lab.start()
        try lab.write(
            "crl", try [lab.root, lab.platform, lab.team].map { try Forge.list(of: $0, notBefore: -5) }.joined())
        _ = try tls.reload()
        try await lab.expect(tls, leaver, refused: "revoked")
        try await lab.expect(tls, other, is: "client/other")
    }

    @Test("A list from elsewhere ends open connections, also if it has expired and there is no --crl")
    func learned() async throws {
        let tls = try lab.start()
        for caller in [leaver, other] { try lab.open(tls, caller) }
        let learned = tls.learn(lists(try Forge.list(of: lab.team, revoking: [leaver], notAfter: -5)))
        #expect(learned.dropped.map(\.principal.name) == ["leaver"] && tls.status.revokedCount == 1)
        try await lab.expect(tls, leaver, refused: "revoked")
        try await lab.expect(tls, other, is: "client/other")
    }

    @Test("Only a certificate's own authority revokes it")
    func strangers() async throws {
        let tls = try lab.start()
        let namesake = try Forge.intermediate("team", by: Forge.root())
        #expect(tls.learn(lists(try Forge.list(of: namesake, revoking: [leaver]))).count == 0)
        #expect(tls.learn(lists(try Forge.list(of: lab.platform, revoking: [leaver]))).count == 1)
        try await lab.expect(tls, leaver, is: "client/leaver")
        _ = tls.learn(lists(try Forge.list(of: lab.root, revoking: [lab.team])))
        try await lab.expect(tls, leaver, refused: "revoked")
    }

    @Test("The list of an intermediate is kept with its certificate, which counts only below an authority")
    func intermediates() throws {
        try lab.write("ca.pem", lab.root)
        let (tls, stranger) = (try lab.start(), try Forge.intermediate("other", by: Forge.root()))
        let retired = try Forge.intermediate("retired", by: lab.root)
        for (signer, count) in [(stranger, 0), (retired, 1)] {
            let text = try Forge.list(of: signer, revoking: [lab.leaf("client/x", by: signer)]) + signer.certificatePEM
            #expect(tls.learn(lists(text), with: Array(text.utf8)).count == count)
        }
        let restarted = try TLSContext(lab.files, keptLists: tls.revocations.withLock { $0.shared.text })
        #expect(restarted.status.revokedCount == 1)
    }

    @Test("A list from the future does not displace those that are valid now")
    func future() throws {
        let tls = try lab.start()
        for begin in [5000, -5] {
            _ = tls.learn(lists(try Forge.list(of: lab.team, revoking: [leaver], notBefore: begin)))
        }
        #expect(tls.revocations.withLock { $0.shared.entries }.contains { $0.list.lastUpdate <= UTC.now })
    }

    @Test("Lists in the CA file revoke")
    func inCAFile() async throws {
        let authorities = [lab.root, lab.team].map(\.certificatePEM).joined()
        try lab.write("ca.pem", authorities + Forge.list(of: lab.team, revoking: [leaver]))
        try await lab.expect(try lab.start(), leaver, refused: "revoked")
        let check = CertificateCheck(ca: lab.files.ca, cluster: "c", purpose: .client, roles: [.client])
        for caller in [leaver, other] {
            try lab.install(caller, as: "caller")
            let problems = try check.findings(lab.directory.file("caller.pem")).compactMap(\.problem)
            #expect(problems.count == (caller === leaver ? 1 : 0), "\(problems)")
        }
    }

    @Test("A node whose file has expired starts with the renewed lists that it has kept")
    func renewed() async throws {
        try lab.writeLists(notAfter: -5)
        #expect(throws: RaftError.self) { try lab.start() }
        let kept = try [lab.root, lab.platform, lab.team].map { try Forge.list(of: $0, notBefore: -2) }.joined()
        try await lab.expect(try TLSContext(lab.files, keptLists: Array(kept.utf8)), other, is: "client/other")
    }

    @Test("Members keep the same few lists, in whichever order those arrive")
    func order() throws {
        let texts = try [([leaver], -90), ([], -80), ([other], -70), ([other], -60), ([], -50)].map {
            try Forge.list(of: lab.team, revoking: $0, notBefore: $1)
        }
        let signers = ListSigners(try TrustLab.chain(lab.team))
        for order in [[0, 1, 2, 3, 4], [4, 3, 2, 1, 0], [2, 4, 0, 3, 1]] {
            var set = RevocationSet()
            for place in order { set.add(lists(texts[place]), signedBy: signers) }
            #expect(set.shared.listText == Array((texts[4] + texts[3] + texts[0]).utf8))
        }
    }

    @Test("The editions of one authority do not displace the list of another, and those that are left out still revoke")
    func shares() throws {
        let signers = ListSigners(try TrustLab.chain(lab.team) + TrustLab.chain(lab.platform))
        let own = try Forge.list(of: lab.team, revoking: [leaver, other])
        var set = RevocationSet()
        set.shared.maximumBytes = 4 * own.utf8.count
        for text in [own, try Forge.list(of: lab.team, notBefore: -900)] { set.add(lists(text), signedBy: signers) }
        for edition in 0..<10 {
            let revoked = try lab.leaf("client/x", by: lab.platform)
            set.add(
                lists(try Forge.list(of: lab.platform, revoking: [revoked], notBefore: edition - 100)),
                signedBy: signers)
        }
        #expect(set.shared.entries.contains { $0.text == own } && set.shared.listText.count <= set.shared.maximumBytes)
        #expect(set.serials.count == 12 && set.warnings(besides: []).isEmpty)
    }

    @Test("An authority at its limit is refused with a warning, keeps its revocations, and takes no room from another")
    func full() throws {
        let signers = ListSigners(try TrustLab.chain(lab.team) + TrustLab.chain(lab.platform))
        var set = RevocationSet(maximumSerialCount: 1)
        let all = try [(lab.team, leaver), (lab.team, other), (lab.platform, other)].flatMap {
            lists(try Forge.list(of: $0, revoking: [$1]))
        }
        set.add(all, signedBy: signers)
        #expect(all.map { set.shortfall(of: $0, signedBy: signers) != nil } == [false, true, false])
        #expect(set.serials.count == 2 && set.warnings(besides: all).count == 1)
    }

    @Test("A damaged line of the stored serials is counted, revokes nothing, and spares the other lines")
    func damagedLine() {
        var stored = RevokedSerials()
        for authority in ["aa", "bb"] { stored.insert(["0102"], of: authority) }
        var read = RevokedSerials()
        let damagedCount = read.insert(encoded: Array(stored.encoded.dropLast(3)))
        #expect(damagedCount == 1 && read.count == 1 && read["aa"] == ["0102"])
    }

    @Test("The status counts holds and lists that are not passed on, but no authority that was removed")
    func report() throws {
        let retired = try Forge.root("retired")
        try lab.write("ca.pem", lab.root, retired)
        let tls = try lab.start()
        _ = tls.learn(lists(try Forge.list(of: retired, revoking: [leaver])))
        #expect(tls.status.revokedCount == 1)
        try lab.write("ca.pem", lab.root)
        _ = try tls.reload()
        #expect(tls.revocationReport.withLock { $0 } == RevocationReport())

        try lab.writeLists()
        let strict = try lab.start()
        strict.revocations.withLock { $0.shared.maximumSerialCount = 1 }
        let long = try Forge.list(of: lab.platform, revoking: [leaver], holding: [other], notBefore: -5)
        try lab.write("crl", try Forge.list(of: lab.root) + long)
        _ = try strict.reload()
        #expect(strict.revocationReport.withLock { $0.listed.count } == 2 && strict.status.warnings.isEmpty)
        #expect(strict.revocations.withLock { $0.serials.count } == 1)
    }

    @Test("Revoking a certificate that is on hold makes that final, and leaves other holds")
    func hold() throws {
        let authority = try CertificateAuthority(name: "own")
        let old = lists(try Forge.list(of: lab.team, holding: [leaver, other]))[0]
        let leaf = try TrustLab.chain(leaver)[0]
        let new = try RevocationList.make(
            by: authority.certificate, authority.key, old: old, adding: [leaf], validity: 60)
        #expect(new.finalSerials == [leaf.serial] && new.heldSerials.count == 1 && new.count == 2)
    }

    @Test("Clients wait at a start for a majority's lists, or for those of all members that can be reached")
    func start() {
        var rules = FirstExchangeRules()
        rules.heard(2)
        #expect(!rules.isComplete)
        rules.otherCount = 4
        for address in ["c:1", "c:1", "d:1"] { rules.failed(address) }
        #expect(!rules.isComplete)
        var unreachable = rules
        unreachable.failed("e:1")
        rules.heard(5)
        #expect(rules.isComplete && unreachable.isComplete)
    }
}
