import TestSupport
import Testing

@testable import Raft

@Suite("The batches that tasks fill", .live, .timeLimit(.minutes(20)))
struct OpenBatchTests {
    private static let forwarded = ProposalOptions(
        timeout: .seconds(600), forwarding: .toLeader())

    private static let limits = BatchLimits(Configuration(id: 1))

    /// Proposes a command until its outcome is known, which is safe in a session.
    private static func result(of amount: Int64, in request: SessionRequest, at node: RaftNode<Counter>) async
        -> Result<Int64, RaftError>
    {
        var options = forwarded
        options.session = request
        while true {
            do {
                return .success(try await node.propose(.init(amount), options: options))
            } catch {
                guard error.code == .outcomeUnknown || error.code == .notLeader else { return .failure(error) }
                try? await Task.sleep(for: .milliseconds(5))
            }
        }
    }

    @Test("While leadership moves, each caller gets its own output or its own refusal")
    func answers() async throws {
        let cluster = try await LocalCluster([1, 2, 3])
        let nodes = cluster.nodes.keys.sorted().compactMap { cluster.nodes[$0] }
        var sessions: [SessionID] = []
        while sessions.count < 90 {
            _ = try await nodes[0].untilLeader()
            if let session = try? await nodes[0].sessions.register(forwarding: .toLeader()) { sessions.append(session) }
        }
        var outputs: [Int64: Int64] = [:]
        await withTaskGroup(of: [Int64: Int64].self) { callers in
            for (caller, session) in sessions.enumerated() {
                callers.addTask {
                    var own: [Int64: Int64] = [:]
                    for number in 1...30 as ClosedRange<UInt64> {
                        let isStranger = (UInt64(caller) + number).isMultiple(of: 7)
                        let request = SessionRequest(
                            session: isStranger ? SessionID(.max) : session, sequence: number, lowestUnanswered: 1)
                        let amount = Int64(caller * 100) + Int64(number)
                        switch await Self.result(of: amount, in: request, at: nodes[caller % 3]) {
                        case .success(let output):
                            #expect(!isStranger)
                            own[amount] = output
                        case .failure(let error): #expect(isStranger && error.code == .sessionExpired, "\(error)")
                        }
                    }
                    return own
                }
            }
            for target in [NodeID(2), 3, 1] {
                try? await nodes.first { $0.status.role == .leader }?.leadership.transfer(to: target)
            }
            for await own in callers { outputs.merge(own) { first, _ in first } }
        }
        var history: [Int64] = []
        while history.count < outputs.count { history = try await nodes[0].read(.local) { $0.history } }
        var total: Int64 = 0
        for amount in history {
            total += amount
            #expect(outputs.removeValue(forKey: amount) == total)
        }
        #expect(outputs.isEmpty)
        await cluster.stop()
    }

    @Test("Commands share a batch unless they differ in kind, term, forwarding or caller")
    func matching() {
        let caller = ForwardedCaller(identity: "app", method: "put")
        var elsewhere = caller
        elsewhere.origin = [1]
        let session = SessionRequest(session: SessionID(1), sequence: 1, lowestUnanswered: 1)
        let distinct = [
            ProposalOptions(), ProposalOptions(term: 2), ProposalOptions(session: session),
            ProposalOptions(forwarding: .toLeader()), ProposalOptions(forwarding: .toLeader(for: caller)),
            ProposalOptions(forwarding: .toLeader(for: elsewhere)),
        ]
        for (first, options) in distinct.enumerated() {
            var batch = OpenBatch()
            batch.add([1], options, trace: nil, for: CommandCall())
            for (second, var other) in distinct.enumerated() {
                other.timeout = .seconds(1)
                other.session?.sequence = 2
                #expect(batch.takes(bytes: 1, other, isTraced: false, within: Self.limits) == (first == second))
            }
        }
    }

    @Test(
        "A batch waits as long as its most patient caller",
        arguments: [[1, 3, 2], [1, nil, 2], [nil, 1]] as [[Int?]])
    func timeout(seconds: [Int?]) {
        var batch = OpenBatch()
        for (number, seconds) in seconds.enumerated() {
            let options = ProposalOptions(timeout: seconds.map { .seconds($0) })
            batch.add([UInt8(number)], options, trace: nil, for: CommandCall())
        }
        let proposal = batch.proposal(answering: PendingCall())
        #expect(proposal.timeout == (seconds.contains(nil) ? nil : .seconds(3)))
        #expect(proposal.payload == seconds.indices.map(UInt8.init) && proposal.ends == Array(1...seconds.count))
    }

    @Test("A traced command is alone, and so is one that fills a batch")
    func alone() {
        var batch = OpenBatch()
        #expect(batch.takes(bytes: 1 << 20, ProposalOptions(), isTraced: true, within: Self.limits))
        batch.add([1], ProposalOptions(), trace: nil, for: CommandCall())
        #expect(!batch.takes(bytes: 1, ProposalOptions(), isTraced: true, within: Self.limits))
        #expect(!batch.takes(bytes: 1 << 20, ProposalOptions(), isTraced: false, within: Self.limits))
        batch = OpenBatch()
        batch.add([1], ProposalOptions(), trace: TracedCall(.span(5), since: .zero), for: CommandCall())
        #expect(!batch.takes(bytes: 1, ProposalOptions(), isTraced: false, within: Self.limits))
    }

    @Test("A batch is small beside the node's limits")
    func smallBatch() {
        var settings = Configuration(id: 1)
        #expect(BatchLimits(settings).allow(count: 256, payloadBytes: 4096))
        settings.maximumWaitingCalls = 128
        #expect(BatchLimits(settings).count == 8)
        settings.maximumUncommittedBytes = 1600
        #expect(!BatchLimits(settings).allow(count: 2, payloadBytes: 40))
    }
}
