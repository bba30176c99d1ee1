import TestSupport
import Testing

@testable import Raft

@Suite("The deadline of a client's batch")
struct BatchDeadlineTests {
    @Test("One deadline ends the commands that are still open, and no others", arguments: [false, true])
    func deadline(isCommitted: Bool) throws {
        let bench = try Bench { $0.maximumCommandBytes = 1024 }
        let node = try #require(bench.node)
        bench.start()
        bench.elect()
        for _ in 0..<3 { bench.answer() }
        let commands = [8, 2000, 8].map {
            EncodedCommand([UInt8](repeating: 0, count: $0), requiredVersion: 0, session: nil)
        }
        let answers = Locked<[[RaftError.Code?]]>([])
        node.propose(
            commands, options: ProposalOptions(timeout: .ms(50)), encode: { _ in .success([]) },
            completion: { replies in
                let codes = replies.map {
                    if case .failure(let error) = $0 { error.code } else { nil as RaftError.Code? }
                }
                answers.withLock { $0.append(codes) }
            })
        #expect(node.deadlines.count == 1)
        bench.loop.run()
        if isCommitted { bench.answer() }
        bench.loop.advance(.ms(50))
        bench.answer()
        let code: RaftError.Code? = isCommitted ? nil : .deadlineExceeded
        #expect(answers.withLock { $0 } == [[code, .tooLarge, code]])
    }
}
