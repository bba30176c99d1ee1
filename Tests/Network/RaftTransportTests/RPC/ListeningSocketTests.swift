import Foundation
import NIOCore
import NIOPosix
import RaftPlatform
import RaftTransport
import TestSupport
import Testing

@Suite("The port of a server is free when its stop returns", .loopbackRange, .timeLimit(.minutes(20)))
struct ListeningSocketTests {
    private static let port = 22300
    private let ip = "127.23.\(Int.random(in: 1...250)).\(Int.random(in: 1...250))"
    private let tls: TLSContext

    init() throws { tls = try TestAuthority().context(.peer, "1") }

    private func listen() throws -> RPCServer {
        try RPCServer(listen: "\(ip):\(Self.port)", tls: tls, group: MultiThreadedEventLoopGroup.singleton)
    }

    /// The descriptors of this process that are bound to the test's address.
    private func boundDescriptors() throws -> [CInt] {
        // Some builds take `sockaddr_in` from a C module of NIO and hide its fields, so this compares its bytes.
        let portAndHost = 2..<8
        let wanted = try SocketAddress(ipAddress: ip, port: Self.port).withSockAddr {
            Array(UnsafeRawBufferPointer(start: $0, count: $1))
        }
        return try FileManager.default.contentsOfDirectory(atPath: "/dev/fd").compactMap { CInt($0) }.filter { file in
            var address = [UInt8](repeating: 0, count: wanted.count)
            var length = socklen_t(address.count)
            let result = address.withUnsafeMutableBytes {
                getsockname(file, $0.bindMemory(to: sockaddr.self).baseAddress, &length)
            }
            return result == 0 && address[portAndHost] == wanted[portAndHost]
        }
    }

    /// A child process has a copy of every descriptor just after its fork. For the kernel, a duplicate is the same.
    @Test("A copy of the socket does not keep the port", arguments: [false, true])
    func copy(isStarted: Bool) async throws {
        let server = try listen()
        let copy = fcntl(try #require(try boundDescriptors().first), F_DUPFD_CLOEXEC, 0)
        try #require(copy >= 0)
        defer { close(copy) }
        if isStarted { server.start() }
        await server.stop()
        try await listen().stop()
    }

    @Test("A stop waits for a start that is still under way")
    func stopAfterStart() async throws {
        for _ in 1...20 {
            let server = try listen()
            server.start()
            await server.stop()
        }
    }
}
