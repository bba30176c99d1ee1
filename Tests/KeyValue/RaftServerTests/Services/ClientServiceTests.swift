import NIOPosix
import Raft
import RaftClient
import Testing

@testable import RaftServer
@testable import RaftTransport

@Suite("A client's write on its way to the node")
struct ClientServiceTests {
    private func context(milliseconds: UInt32, forwards: Bool) throws -> ClientService.WriteContext {
        let call = ServerCall(
            ClientMethods.put, principal: try Principal(cluster: "test", role: .client, name: "app"), request: [],
            timeoutMilliseconds: milliseconds, stream: 1,
            outbox: Outbox(eventLoop: MultiThreadedEventLoopGroup.singleton.next()))
        return ClientService.WriteContext(call, nil, forwards)
    }

    @Test("The node gets the call's deadline, and a forwarded write always has one")
    func deadline() throws {
        #expect(try context(milliseconds: 250, forwards: false).timeout == .milliseconds(250))
        #expect(try context(milliseconds: 250, forwards: true).timeout == .milliseconds(250))
        #expect(try context(milliseconds: 0, forwards: false).timeout == nil)
        #expect(try context(milliseconds: 0, forwards: true).timeout == ClientReads.longestRead)
    }

    @Test("A write is forwarded only on the client's request, with the identity from its certificate")
    func caller() throws {
        #expect(try context(milliseconds: 0, forwards: false).forwarding == .never)
        #expect(
            try context(milliseconds: 0, forwards: true).forwarding
                == .toLeader(
                    for: ForwardedCaller(identity: "raft://test/client/app", method: "raft.client.v1.KeyValue/Put")))
    }
}
