import NIOCore
import NIOPosix
import Raft
import RaftTransport
import TestSupport
import Testing

@Suite("Work for the next turn of a connection", .live, .timeLimit(.minutes(20)))
struct NextTurnTests {
    @Test("The work of a completion runs at the end of the read, and any other work as a task of the loop")
    func order() async throws {
        let server = try TestServer(TestAuthority(), limits: AttackLab.patient)
        let connection = try await server.connect(limits: AttackLab.patient)
        let steps = Locked<[String]>([])
        @Sendable func note(_ step: String) { steps.withLock { $0.append(step) } }
        connection.call(Methods.echo, [1], timeout: .seconds(600)) { _ in
            MultiThreadedEventLoopGroup.currentEventLoop?.execute { note("task") }
            connection.inNextTurn {
                connection.inNextTurn { note("later work") }
                note("work")
            }
            note("completion")
        }
        try await eventually("all have run") { steps.withLock { $0.count == 4 } }
        #expect(steps.withLock { $0 } == ["completion", "work", "task", "later work"])
        await connection.close()
        await withCheckedContinuation { end in connection.inNextTurn { end.resume() } }
        await server.server.stop()
    }
}
