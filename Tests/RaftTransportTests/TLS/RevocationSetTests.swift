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
        let restarted = try TLSContext(lab.files, keptLists: tls.revocations.withLock { $0.text })
        #expect(restarted.status.revokedCount == 1)
    }

    @Test("A list from the future does not displace those that are valid now")
    func future() throws {
        let tls = try lab.start()
        for begin in [5000, -5] {
            _ = tls.learn(lists(try Forge.list(of: lab.team, revoking: [leaver], notBefore: begin)))
        }
        #expect(tls.revocations.withLock { $0.lists }.contains { $0.lastUpdate <= UTC.now })
    }

    @Test("Lists in the CA file revoke")
    func inCAFile() async throws {
        let authorities = [lab.root, lab.team].map(\.certificatePEM).joined()
        try lab.write("ca.pem", authorities + Forge.list(of: lab.team, revoking: [leaver]))
        try await lab.expect(try lab.start(), leaver, refused: "revoked")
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
        let signers = try TrustLab.chain(lab.team)
        for order in [[0, 1, 2, 3, 4], [4, 3, 2, 1, 0], [2, 4, 0, 3, 1]] {
            var set = RevocationSet()
            for place in order { set.add(lists(texts[place]), signedBy: signers) }
            #expect(set.listText == Array((texts[4] + texts[3] + texts[0]).utf8))
        }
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
