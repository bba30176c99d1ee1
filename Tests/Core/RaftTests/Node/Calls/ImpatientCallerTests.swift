import TestSupport
import Testing

@testable import Raft

@Suite("Timeouts and cancellations under load", .live, .timeLimit(.minutes(20)))
struct ImpatientCallerTests {
    private typealias Answer = (amount: Int64, result: Result<Int64, RaftError>)

    /// Every fourth call has too little time, and every fourth is cancelled while it waits.
    private static func call(_ amount: Int64, at node: RaftNode<Counter>, writes: Bool) async -> Answer {
        let kind = (amount + amount / 1000) % 4
        let timeout: Duration = kind == 0 ? .microseconds(100 + amount % 7 * 300) : .seconds(600)
        let task = Task { () -> Result<Int64, RaftError> in
            do throws(RaftError) {
                if writes { return .success(try await node.write(.init(amount), timeout: timeout)) }
                let options = ProposalOptions(timeout: timeout, forwarding: .toLeader())
                return .success(try await node.propose(.init(amount), options: options))
            } catch { return .failure(error) }
        }
        if kind == 1 {
            try? await Task.sleep(for: .microseconds(amount % 5 * 200))
            task.cancel()
        }
        return (amount, await task.value)
    }

    @Test(
        "Every answer agrees with the commands that were applied, and none is applied twice", arguments: [false, true])
    func ledger(writes: Bool) async throws {
        let cluster = try await LocalCluster([1, 2, 3])
        _ = try await cluster.propose(-1)
        let nodes = cluster.nodes.sorted { $0.key < $1.key }.map(\.value)
        let answers = await withTaskGroup(of: [Answer].self) { callers in
            for caller in 0..<200 {
                callers.addTask {
                    var answers: [Answer] = []
                    for number in 0..<24 {
                        answers.append(
                            await Self.call(Int64(caller * 1000 + number), at: nodes[caller % 3], writes: writes))
                    }
                    return answers
                }
            }
            return await callers.reduce([], +)
        }

        var (totals, total): ([Int64: Int64], Int64) = ([:], 0)
        for amount in try await nodes[0].query(timeout: .seconds(600), { $0.history }) {
            total += amount
            #expect(totals.updateValue(total, forKey: amount) == nil || amount == -1)
        }
        for (amount, result) in answers {
            switch result {
            case .success(let output): #expect(output == totals[amount])
            case .failure(let error):
                #expect(error.outcome == .unknown || totals[amount] == nil, "\(error)")
                // On a busy machine the leader may change, which only `write` rides out.
                #expect(!writes || (amount + amount / 1000) % 4 < 2, "\(error)")
            }
        }
        #expect(answers.contains { $0.result.failure?.code == .cancelled })
        await cluster.stop()
    }
}
