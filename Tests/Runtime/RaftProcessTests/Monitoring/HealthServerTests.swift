import NIOCore
import NIOPosix
import Raft
import RaftPlatform
import TestSupport
import Testing

@testable import RaftProcess

@Suite("The socket for health checks")
struct HealthServerTests {
    @Test("A second server is refused, and leaves the socket of the first")
    func second() async throws {
        let directory = try TemporaryDirectory()
        let (path, loop) = (directory.file("health"), MultiThreadedEventLoopGroup.singleton.any())
        let first = try await HealthServer.start(at: path, on: loop)
        let error = await #expect(throws: RaftError.self) { try await HealthServer.start(at: path, on: loop) }
        #expect(error?.message.contains("another process answers") == true)
        #expect(access(path, F_OK) == 0)
        await first.stop()
        try await HealthServer.start(at: path, on: loop).stop()
    }
}
