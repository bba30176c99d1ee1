import TestSupport
import Testing

@testable import Raft

@Suite("Proposals of held commands")
struct HeldProposalTests {
    @Test("A hold that begins after the start refuses its command, alone or among others")
    func refused() async throws {
        let ledger = TrapLedger([], build: "a", applied: nil, seed: 1, save: { _ in true })
        let bench = try Bench { $0.environment.traps = ledger }
        let node = try #require(bench.node)
        // A stopped node answers the other commands without its loop.
        bench.start()
        node.stop { _ in }
        bench.loop.run()
        var bytes: [UInt8] = []
        Counter.Command(2).encode(into: &bytes)
        let subject = TrapSubject(bytes[...], of: Counter.Command.self)
        ledger.change { $0.append(Trap(number: 1, cluster: "test", build: "a", subject: subject, state: .shared)) }

        let results = await node.propose(all: [.init(1), .init(2), .init(3)])
        #expect(results.map { $0.failure?.isHeld } == [false, true, false])
        let error = await #expect(throws: RaftError.self) { try await node.propose(.init(2)) }
        #expect(error?.isHeld == true)
    }
}
