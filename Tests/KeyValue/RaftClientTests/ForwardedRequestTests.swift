import Raft
import RaftTransport
import Testing

@testable import RaftClient

@Suite("Requests that a node is to forward")
struct ForwardedRequestTests {
    @Test("A request can be marked after it was encoded, whatever its method")
    func marks() {
        let session = SessionRequest(session: SessionID(.max), sequence: 5, lowestUnanswered: 2)
        let write = KeyValueTransaction(then: [.put(key: [1], value: [2])])
        var pairs: [([UInt8], [UInt8])] = [
            (RegisterSessionRequest(forwards: false).encoded(), RegisterSessionRequest(forwards: true).encoded())
        ]
        for session in [nil, session] {
            func add(_ encoded: (Bool) -> [UInt8]) { pairs.append((encoded(false), encoded(true))) }
            add { PutRequest(key: [1], value: [2], session: session, forwards: $0).encoded() }
            add { DeleteRequest(key: [1], session: session, forwards: $0).encoded() }
            add {
                CompareAndSwapRequest(key: [1], expectation: .absent, value: [2], session: session, forwards: $0)
                    .encoded()
            }
            add { TxnRequest(write, session: session, forwards: $0).encoded() }
            add { CompactRequest(revision: 9, session: session, forwards: $0).encoded() }
            add { GrantLeaseRequest(milliseconds: 9, session: session, forwards: $0).encoded() }
            add { LeaseRequest(lease: 9, session: session, forwards: $0).encoded() }
        }
        pairs.append(
            (
                KeepSessionRequest(session: SessionID(3), lowestUnanswered: 9).encoded(),
                KeepSessionRequest(session: SessionID(3), lowestUnanswered: 9, forwards: true).encoded()
            ))
        pairs.append(
            (
                CloseSessionRequest(session: SessionID(3)).encoded(),
                CloseSessionRequest(session: SessionID(3), forwards: true).encoded()
            ))
        for (plain, marked) in pairs { #expect(ClientMethods.forwarding(plain) == marked) }
    }

    @Test("Exactly the methods that change the state can be forwarded")
    func methods() {
        for method in ClientMethods.forwarded + [ClientMethods.propose, ClientMethods.proposeWithKey] {
            #expect(ClientMethods.canForward(method), "\(method.name)")
        }
        for method in [
            ClientMethods.get, ClientMethods.range, ClientMethods.watch, ClientMethods.keepLease,
            ClientMethods.listLeases, ClientMethods.status, ClientMethods.changeMembership, ClientMethods.listSessions,
        ] { #expect(!ClientMethods.canForward(method), "\(method.name)") }
    }
}
