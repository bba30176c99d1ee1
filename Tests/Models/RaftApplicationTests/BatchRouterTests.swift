import Raft
import Testing

@testable import RaftApplication

@Suite("The way of a batch to its leader")
struct BatchRouterTests {
    /// Notes the third host of each call, and fails them all.
    private struct FailingNetwork: DeliveryNetwork {
        let ways = Locked<[NodeID?]>([])

        func deliver(
            _ batches: [EncodedBatch], toGroup group: Int, through host: NodeID?,
            _ done: @escaping @Sendable (Result<[BatchResult], RaftError>) -> Void
        ) {
            ways.withLock { $0.append(host) }
            done(.failure(RaftError(host == nil ? .unavailable : .transport, "no answer")))
        }
    }

    private func ways(leader: NodeID?, unreachable: [NodeID] = [3], isForwarded: Bool = false) -> [NodeID?] {
        let network = FailingNetwork()
        let router = BatchRouter(network, seed: 1) { _ in
            Detour(from: 1, unreachable: unreachable, knownHosts: [2], voters: [1, 2] + unreachable, leader: leader)
        }
        let errors = Locked<[RaftError.Code?]>([])
        router.send([EncodedDelivery(entry: [1])], toGroup: 0, isForwarded: isForwarded) { result in
            errors.withLock { $0.append(result.failure?.code) }
        }
        #expect(errors.withLock { $0 } == [.unavailable])
        return network.ways.withLock { $0 }
    }

    @Test("A replica that hears no leader also asks hosts that it does not know as voters")
    func replacedVoters() {
        func hosts(leader: NodeID?) -> [NodeID]? {
            Detour(from: 1, unreachable: [3], knownHosts: [2, 6], voters: [1, 2, 3], leader: leader)?.hosts
        }
        #expect(hosts(leader: nil) == [2, 6] && hosts(leader: 3) == [2])
    }

    @Test("The detour comes first only if the leader is out of reach, and the error is that of the direct way")
    func order() {
        #expect(ways(leader: 3) == [2, nil])
        #expect(ways(leader: nil) == [2, nil])
        #expect(ways(leader: 2) == [nil, 2])
    }

    @Test("A host that reaches all others takes the detour only if it hears no leader, and after the direct way")
    func linkFromLeader() {
        #expect(ways(leader: nil, unreachable: []) == [nil, 2])
        #expect(ways(leader: 2, unreachable: []) == [nil])
    }

    @Test("A batch that is passed on takes no second detour")
    func noCircle() { #expect(ways(leader: 3, isForwarded: true) == [nil]) }
}
