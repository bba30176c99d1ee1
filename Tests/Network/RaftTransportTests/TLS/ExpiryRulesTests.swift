import TestSupport
import Testing

@testable import RaftTransport

@Suite("Warnings before certificates and lists expire")
struct ExpiryRulesTests {
    private let day: Int64 = 86_400

    /// The time left at each warning, in steps.
    private func warnings(_ kind: Validity.Kind, lifetime: Int64, step: Int64) -> [Int64] {
        var rules = ExpiryRules()
        let all = [Validity(kind: kind, name: "", begin: 0, end: lifetime * step)]
        return (0...lifetime + 5).filter { !rules.check(all, now: $0 * step).isEmpty }.map { lifetime - $0 }
    }

    @Test("Each level is reported once: by days for long lifetimes, by their share for short ones")
    func levels() {
        #expect(warnings(.node, lifetime: 365, step: day) == [30, 7, 1, 0])
        #expect(warnings(.list, lifetime: 720, step: 3600) == [24, 6, 1, 0])
        for kind in Validity.Kind.allCases { #expect(warnings(kind, lifetime: 64, step: 60) == [8, 4, 2, 0]) }
    }

    @Test("A new certificate that expires soon itself is reported again")
    func renewed() {
        var rules = ExpiryRules()
        let counts = [1000, 1000, 1001, 5000].map {
            rules.check([Validity(kind: .node, name: "", begin: 0, end: $0)], now: 990).count
        }
        #expect(counts == [1, 0, 1, 0])
    }

    @Test("An authority with a successor causes no warning, unless the node's certificate depends on it")
    func successor() {
        var old = Validity(kind: .authority, name: "serialNumber=1,O=SPIFFE", begin: 0, end: 1000)
        let new = Validity(kind: .authority, name: "serialNumber=2,O=SPIFFE", begin: 500, end: 1500)
        let other = Validity(kind: .authority, name: "O=shop", begin: 500, end: 1500)
        #expect(Validity.relevant([old, new], now: 950) == [new])
        #expect(Validity.relevant([old, other], now: 950) == [old, other])
        old.isInChain = true
        #expect(Validity.relevant([old, new], now: 1050) == [old, new])
    }

    @Test("An intermediate that ends before the node's certificate counts", .live)
    func intermediate() async throws {
        let lab = try AttackLab(list: true)
        let middle = try Forge.intermediate("middle", by: lab.root, notAfter: 1800)
        let pair = try lab.files(Forge.leaf("URI:raft://test/peer/2", by: middle))
        let status = try TLSContext(certificate: pair.certificate, key: pair.key, ca: lab.files.ca).status
        let end = status.chainNotAfter
        #expect(end == status.end(of: .intermediate) && end < status.notAfter)
        #expect(status.problem(now: end - 900) == nil && lab.tls.status.problem(now: end) == nil)
        #expect(status.problem(now: end - 130)?.contains("middle above its certificate expires in 2 minutes") == true)
        #expect(try #require(status.shareLeft(of: .intermediate, now: end - 130)) < 0.125)
        #expect(lab.tls.status.problem(now: end + 1700)?.contains("a revocation list") == true)
        await lab.stop()
    }
}
