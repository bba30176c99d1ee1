import Testing

@testable import Raft

@Suite("Holds among processes that share no group")
struct HoldExchangeTests {
    private let hosts: [TrappingMachine]

    init() throws { hosts = try [1, 2, 3].map { try TrappingMachine($0) } }

    /// Only the first one reaches the others, as a leader does.
    private func settle(without absent: NodeID? = nil) {
        let running = hosts.filter { $0.id != absent }
        for _ in 0..<8 {
            for host in running.dropFirst() {
                host.exchange.receive(hosts[0].exchange.report(for: host.id), from: 1)
                hosts[0].exchange.receive(host.exchange.report(for: 1), from: host.id)
            }
            for host in running {
                let others = hosts.map(\.id).filter { $0 != host.id }
                host.exchange.update(
                    .init(generation: host.generation, others: others, isVersionInForce: host.isVersionInForce))
            }
        }
    }

    private var holderCount: Int { hosts.count { $0.traps.hasQuarantines } }

    @Test(
        "Traps for three actors hold the name everywhere, until an operator ends that",
        arguments: [TrapSubject.Activity.command, .timer, .query, .effect])
    func name(activity: TrapSubject.Activity) throws {
        let other = TrapSubject.redeem("zoe", as: activity)
        for host in hosts {
            #expect(!hosts.contains { $0.holds(other) })
            for _ in 1...3 { host.traps.record(.redeem("actor-\(host.id)", as: activity), at: nil) }
            settle()
        }
        #expect(hosts.allSatisfy { $0.holds(other) })
        let name = try #require(hosts[1].traps.ledger.listed.first)
        _ = hosts[1].traps.ledger.release(name.id)
        settle()
        #expect(holderCount == 0)
    }

    @Test("A new process learns the holds from its first answer, before it reports anything", arguments: [0, 1])
    func firstAnswer(generationOffset: UInt64) throws {
        _ = hosts[0].traps.ledger.hold(.timer, named: "redeem")
        settle()
        let new = try TrappingMachine(2)
        let cluster = HoldExchange.Cluster(
            generation: new.generation + generationOffset, others: [1, 3], isVersionInForce: false)
        let exchange: HoldExchange = new.exchange
        exchange.onNews.set { [weak exchange] in exchange?.learn(in: cluster) }
        hosts[0].exchange.receive(exchange.report(for: 1), from: 2)
        exchange.receive(hosts[0].exchange.report(for: 2), from: 1)
        #expect(new.traps.hasQuarantines == (generationOffset == 0))
    }

    @Test("A divergence holds nothing, and stays reported everywhere until an operator clears it")
    func divergence() throws {
        for _ in 1...2 { hosts[1].traps.reportDivergence(at: "ann", "ann differs") }
        #expect(hosts[1].traps.ledger.recordDivergences().count == 1)
        for host in hosts { try host.restart(build: "b") }
        settle()
        #expect(holderCount == 0 && hosts.allSatisfy { $0.traps.ledger.divergences.count == 1 })
        #expect(hosts[1].traps.problems.first?.contains("ann differs") == true)
        // A host that went back to 0.6.0 reads the report like this.
        hosts[1].traps.ledger.change { $0[0].state = .released }
        settle()
        #expect(hosts[0].traps.ledger.divergences.count == 1)
        _ = hosts[2].traps.ledger.release(TrapLedger.allDivergences)
        settle()
        #expect(hosts.allSatisfy { $0.traps.ledger.divergences.isEmpty })
    }

    @Test("An operator's hold outlasts releases and the holds of traps, until an operator ends it")
    func operatorsHold() throws {
        hosts[0].traps.record(.redeem("ann"), at: nil)
        let hold = hosts[1].traps.ledger.hold(.command, named: "redeem")
        for build in ["b", "c"] {
            for host in hosts {
                try host.restart(build: build)
                settle()
                #expect(hosts.allSatisfy { $0.holds(.redeem("ann")) && $0.holds(.redeem("zoe")) })
            }
        }
        #expect(hosts.allSatisfy { $0.traps.ledger.held == [hold] })
        _ = hosts[2].traps.ledger.release(hold.id)
        settle()
        #expect(holderCount == 0)
    }

    @Test("A full ledger neither forgets an operator's hold nor refuses to learn it")
    func fullLedger() {
        let hold = hosts[0].traps.ledger.hold(.effect, named: "ship")
        let traps = (0...TrapLedger.maximumCount).map {
            Trap(number: UInt64($0), cluster: "", build: "a", subject: .redeem("\($0)"), state: .shared)
        }
        for host in hosts.prefix(2) { host.traps.ledger.change { $0 += traps } }
        #expect(hosts[0].traps.ledger.held.contains(hold))
        hosts[1].traps.ledger.change { HoldRules.merge([hold], into: &$0) }
        #expect(hosts[1].traps.ledger.held.contains(hold))
    }

    @Test("The hold of a trap lasts until all run another build with its version, and a rollback brings it back")
    func rollout() throws {
        for actor in ["ann", "bob", "eve"] { hosts[1].traps.record(.redeem(actor), at: nil) }
        for host in hosts {
            try host.restart(build: "b", version: 2)
            settle()
            #expect(hosts.allSatisfy { $0.holds(.redeem("zoe")) })
        }
        for host in hosts { host.isVersionInForce = true }
        settle(without: 3)
        #expect(holderCount == 3)
        settle()
        #expect(holderCount == 0)
        try hosts[2].restart(build: "a")
        #expect(holderCount == 1)
        // That spares it the rehearsal of entries at which it would trap.
        #expect(hosts.map(\.traps.ledger.hasHeldOwnBuild) == [false, false, true])
        settle()
        #expect(holderCount == 3)
    }

    @Test("A trap while the version is held ends when the version rises")
    func heldVersion() throws {
        for host in hosts { try host.restart(build: "b", version: 2) }
        hosts[2].traps.record(.redeem("ann"), at: nil)
        settle()
        #expect(holderCount == 3)
        for host in hosts { host.isVersionInForce = true }
        settle()
        #expect(holderCount == 0)
    }

    @Test("What stops a replica stays with its process and build, and a drill's holds stay in the drill")
    func unshared() throws {
        hosts[0].traps.record(.migration(to: 2), at: nil)
        hosts[0].traps.record(.redeem("ann"), at: LogID(term: 1, index: 5))
        hosts[2].generation = 2
        hosts[2].traps.record(.redeem("bob"), at: nil)
        settle()
        try hosts[0].restart(build: "b")
        #expect(hosts.map(\.traps.hasQuarantines) == [false, false, true])
    }

    @Test("A report carries no promise, and a cut one is refused")
    func report() throws {
        hosts[0].traps.notePassed(hosts[0].traps.record(.redeem("ann", as: .timer), at: LogID(term: 1, index: 5)))
        settle(without: 2)
        let bytes = hosts[0].exchange.report(for: 2)
        let news = try HoldReport(decoding: bytes).news
        #expect(news.map(\.subject) == [.redeem("ann", as: .timer)] && news[0].place == nil)
        #expect(bytes.indices.allSatisfy { (try? HoldReport(decoding: Array(bytes[..<$0]))) == nil })
    }
}
