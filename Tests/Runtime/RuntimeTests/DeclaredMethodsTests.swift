import NIOPosix
import RaftProtocol
import TestSupport
import Testing

@testable import RaftActors

/// AuthorisationTests does the same for a node.
@Suite("Registered methods are declared in Protos", .live, .timeLimit(.minutes(20)))
struct DeclaredMethodsTests {
    @Test("A host serves no other method")
    func host() async throws {
        let lab = try RuntimeLab()
        let undeclared = try await withRaftHost(
            id: 1, directory: lab.data(1), listen: "127.0.0.1:0", tls: lab.files(1), hosts: [1: "127.0.0.1:9"],
            logger: lab.logger, machine: { _ in Counter() }, { $0.undeclaredMethods() })
        #expect(undeclared == [])
    }

    @Test("The check finds a new method, other roles, and another kind of stream")
    func differences() async throws {
        let lab = try RuntimeLab()
        let server = try RPCServer(
            listen: "127.0.0.1:0", tls: TLSContext(lab.files(1)), group: MultiThreadedEventLoopGroup.singleton)
        let wrong = [
            Method(id: 999, name: "raft.client.v1.KeyValue/New", purpose: .client, roles: [.client]),
            Method(id: ClientMethods.put.id, name: ClientMethods.put.name, purpose: .client, roles: [.clientRead]),
            ClientMethods.watch,
        ]
        var table = ServiceTable()
        for method in wrong + [ClientMethods.get] { table.register(method) { $0.respond([]) } }
        server.serve(.client, table)
        #expect(Set(server.methods(notIn: ClientMethods.all)) == Set(wrong))
        await server.stop()
    }
}
