import Raft
import RaftClient
import RaftEtcd
import RaftKeyValue
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("The ids of leases", .live, .timeLimit(.minutes(20)))
struct LeaseIDSourceTests {
    private func grant(at lab: EtcdLab, in session: SessionRequest? = nil) async throws -> UInt64 {
        let request = GrantLeaseRequest(milliseconds: 600_000, session: session, forwards: true).encoded()
        let response = try LeaseResponse(decoding: await lab.call(ClientMethods.grantLease, request, by: "a"))
        return try #require(response.lease)
    }

    @Test("Two clusters with the same history grant different ids, which JSON keeps, in both protocols")
    func random() async throws {
        var ids: Set<UInt64> = []
        for _ in 1...2 {
            let lab = try await EtcdLab()
            for _ in 1...4 {
                ids.insert(try await grant(at: lab))
                ids.insert(UInt64(try await lab.grant(seconds: 600).id))
            }
            await lab.stop()
        }
        #expect(ids.count == 16 && ids.allSatisfy { (1..<1 << 53).contains($0) })
    }

    @Test("A grant that is repeated in its session gets the first id, also at another node")
    func repeated() async throws {
        let labs = try await EtcdLab.pair()
        let session = try await labs[0].registerSession(of: "a")
        let request = SessionRequest(session: session, sequence: 1, lowestUnanswered: 1)
        let first = try await grant(at: labs[0], in: request)
        #expect(try await grant(at: labs[1], in: request) == first)
        let all: [Int64] = try await labs[0].answer { labs[0].store.leases(for: labs[0].caller, answer: $0) }
        #expect(all == [Int64(first)])
        for lab in labs { await lab.stop() }
    }

    @Test("While a member may run 0.8.0, leases are granted as there")
    func olderVersion() async throws {
        let lab = try await EtcdLab(version: 4)
        let id = try await grant(at: lab)
        #expect(id <= lab.front.published.current)
        await lab.stop()
    }
}
