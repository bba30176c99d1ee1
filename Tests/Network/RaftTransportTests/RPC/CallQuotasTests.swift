import Testing

@testable import RaftTransport

@Suite("The call quota of one caller")
struct CallSharesTests {
    @Test("A call gives back its place once when it is answered, even if it is still referenced")
    func answered() throws {
        let shares = CallQuotas(maximum: 2)
        let share = shares.share(of: try Principal(cluster: "test", role: .client, name: "app"))
        // A deadline's timer keeps such a reference.
        let held = (0..<5).map { _ in
            #expect(share.take())
            let call = call(share)
            call.respond([])
            call.respond([])
            return call
        }
        #expect(share.take() && share.take())
        #expect(!share.take())
        withExtendedLifetime(held) {}
    }

    @Test("A call that is dropped without an answer gives back its place")
    func dropped() throws {
        let shares = CallQuotas(maximum: 1)
        let share = shares.share(of: try Principal(cluster: "test", role: .client, name: "app"))
        for _ in 0..<3 {
            #expect(share.take())
            _ = call(share)
            #expect(share.take())
            _ = CallSlot(share)
        }
    }

    @Test("A call counts for the next connection of its caller, and the quota ends with its last holder")
    func holders() throws {
        let (shares, app) = (CallQuotas(maximum: 1), try Principal(cluster: "test", role: .client, name: "app"))
        func begin() -> CallSlot? {
            let share = shares.share(of: app)
            return share.take() ? CallSlot(share) : nil
        }
        withExtendedLifetime(begin()) { slot in #expect(slot != nil && begin() == nil && begin() == nil) }
        #expect(shares.count == 0)
        #expect(begin() != nil)
    }

    private func call(_ share: CallQuota) -> ServerCall {
        let method = Method(id: 1, name: "test", purpose: .client, roles: [.client])
        return ServerCall(
            method, principal: share.principal, request: [], timeoutMilliseconds: 0, stream: 1,
            outbox: Outbox { _ in true }, share: share)
    }
}
