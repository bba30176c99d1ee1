import Raft
import TestSupport
import Testing

@testable import RaftTransport

@Suite("What was once revoked stays refused")
struct RevocationPropertyTests {
    /// The files and the process of a member. Its room for lists is so small that most are left out.
    private final class Member {
        let lab: TrustLab
        private(set) var tls: TLSContext
        var trusted: [Forged] = []
        /// The model: the callers whose final revocation it has seen while it trusted their authority.
        var revoked: Set<Int> = []

        init() throws {
            lab = try TrustLab()
            try lab.writeLists()
            tls = try lab.start()
            try restart(keepsLists: false)
        }

        var known: KnownRevocations {
            var known = KnownRevocations()
            known.update(from: [tls])
            return known
        }

        /// - Parameter keepsLists: false if the file of lists is lost, or 0.5.0 has dropped them from it.
        func restart(keepsLists: Bool) throws {
            var files = lab.files
            files.revocation = .failOpen
            var serials = RevokedSerials()
            serials.insert(encoded: known.serials.encoded)
            tls = try TLSContext(files, keptLists: keepsLists ? known.lists : [], keptSerials: serials)
            tls.revocations.withLock { $0.shared.maximumBytes = 1500 }
        }

        func writeCAFile(appending list: String = "") throws {
            try lab.write("ca.pem", ([lab.root] + trusted).map(\.certificatePEM).joined() + list)
            _ = tls.load()
        }

        func see(_ edition: Edition) {
            if trusted.contains(where: { $0 === edition.authority }) { revoked.formUnion(edition.revoked) }
        }

        func learn(_ text: [UInt8]) { _ = tls.learn(RevocationList.embedded(in: text), with: text) }
    }

    private struct Edition {
        let authority: Forged
        let revoked: [Int]
        let text: String
    }

    private enum Step: CaseIterable { case send, appendToCAFile, replaceListFile, rotate, restart, exchange }

    private let authorities: [Forged]
    /// The authorities issue them in turn.
    private let callers: [Forged]

    init() throws {
        let roots = try (0..<3).map { try Forge.root("authority \($0)") }
        authorities = roots
        callers = try (0..<45).map { try Forge.leaf("URI:raft://c/client/c\($0)", by: roots[$0 % roots.count]) }
    }

    /// A list of any date, which ignores what earlier ones have said.
    private func edition(_ random: inout SeededGenerator) throws -> Edition {
        let issuer = Int.random(in: authorities.indices, using: &random)
        let own = callers.indices.filter { $0 % authorities.count == issuer }.shuffled(using: &random)
        let revoked = Array(own.prefix(.random(in: 0...2, using: &random)))
        let text = try Forge.list(
            of: authorities[issuer], revoking: revoked.map { callers[$0] }, holding: own.suffix(1).map { callers[$0] },
            notBefore: -.random(in: 100...9000, using: &random), notAfter: Bool.random(using: &random) ? 3600 : -50)
        return Edition(authority: authorities[issuer], revoked: revoked, text: text)
    }

    @Test("After any order of lists, rotations, restarts and exchanges", arguments: 1...3 as ClosedRange<UInt64>)
    func anyOrder(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let members = try (0..<3).map { _ in try Member() }
        for member in members {
            member.trusted = authorities
            try member.writeCAFile()
        }
        let chains = try callers.indices.map {
            try TrustLab.chain(callers[$0]) + TrustLab.chain(authorities[$0 % authorities.count])
        }
        var editions: [Edition] = []
        for number in 0..<80 {
            let order = members.shuffled(using: &random)
            let member = order[0]
            let step = Step.allCases.shuffled(using: &random)[0]
            switch step {
            case .send, .appendToCAFile, .replaceListFile:
                let edition = try edition(&random)
                editions.append(edition)
                try give(edition, to: member, by: step)
            case .rotate:
                member.trusted = Array(authorities.shuffled(using: &random).prefix(2))
                try member.writeCAFile()
            case .restart: try member.restart(keepsLists: .random(using: &random))
            case .exchange:
                member.learn(order[1].known.lists)
                let sent = order[1].tls.revocations.withLock { $0.shared.entries.map(\.text) }
                for edition in editions where sent.contains(edition.text) { member.see(edition) }
            }
            let set = member.tls.revocations.withLock { $0 }
            let refused = Set(chains.indices.filter { set.refusal(of: chains[$0]) != nil })
            try #require(refused.isSuperset(of: member.revoked), "step \(number), \(step), has lost a revocation")
            try #require(refused.isSubset(of: editions.flatMap(\.revoked)), "step \(number), \(step), has invented one")
            // A list in a file also counts once its authority arrives. Until then no handshake verifies such a chain.
            for caller in refused
            where member.trusted.contains(where: { $0 === authorities[caller % authorities.count] }) {
                member.revoked.insert(caller)
            }
        }
        #expect(
            members.contains { $0.known.report.all != $0.known.report.listed }, "no revocation has outlived its list")
    }

    private func give(_ edition: Edition, to member: Member, by step: Step) throws {
        switch step {
        case .appendToCAFile: try member.writeCAFile(appending: edition.text)
        case .replaceListFile:
            try member.lab.write("crl", edition.text)
            _ = member.tls.load()
        default: member.learn(Array(edition.text.utf8))
        }
        member.see(edition)
    }
}
