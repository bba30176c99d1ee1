import Dispatch
import NIOCore
import NIOPosix
import Raft
import TestSupport
import Testing

@testable import RaftTransport

@Suite("Host names", .live, .timeLimit(.minutes(20)))
struct NameResolverTests {
    let authority: TestAuthority
    init() throws { authority = try TestAuthority() }

    /// Resolves every name to this machine, and does not answer for `slow.example` until it is told to.
    private final class NameServer: Sendable {
        let askedCount = Locked(0)
        private let silence = DispatchSemaphore(value: 0)

        func answer(_ endpoint: Endpoint) -> NameResolver.Answer {
            askedCount.withLock { $0 += 1 }
            if endpoint.host == "slow.example" { silence.wait() }
            do { return .success([try SocketAddress(ipAddress: "127.0.0.1", port: endpoint.port)]) } catch {
                return .failure(NameResolver.LookupFailure(reason: "\(error)"))
            }
        }

        func speak() { silence.signal() }
    }

    private func dial(
        _ endpoint: String, _ names: NameResolver, timeout: Duration = .seconds(120)
    ) async throws -> Result<RPCConnection, RPCStatus> {
        let tls = try authority.context(.client, "alice")
        // One loop for all, where SwiftNIO's own lookups would wait for each other.
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        return await withCheckedContinuation { continuation in
            let dial = Dial(to: endpoint, tls: tls, purpose: .client, on: loop, limits: AttackLab.patient, names: names)
            {
                continuation.resume(returning: $0)
            }
            dial.begin(timeout: timeout) { _ in nil }
        }
    }

    @Test("A name that does not resolve delays neither IP addresses nor other names")
    func oneSlowName() async throws {
        let server = try TestServer(authority)
        let port = server.server.port
        let nameServer = NameServer()
        let names = NameResolver { nameServer.answer($0) }
        async let slow = dial("slow.example:\(port)", names)
        while nameServer.askedCount.withLock({ $0 }) == 0 { try await Task.sleep(for: .milliseconds(1)) }
        for endpoint in ["127.0.0.1:\(port)", "fast.example:\(port)"] {
            let connection = try await dial(endpoint, names).get()
            #expect(connection.server.node == 1)
            await connection.close()
        }
        nameServer.speak()
        try await slow.get().close()
        await server.server.stop()
    }

    @Test("Dialling waits for a name only until its timeout, and the error says so")
    func limit() async throws {
        let nameServer = NameServer()
        let names = NameResolver { nameServer.answer($0) }
        for _ in 0..<3 {
            let result = try await dial("slow.example:1", names, timeout: .milliseconds(20))
            guard case .failure(let status) = result else {
                Issue.record("connected to nobody")
                continue
            }
            #expect(status.code == .deadlineExceeded && !status.wasSent)
            #expect(status.message.contains("slow.example:1: the host name was not resolved within"))
        }
        try await eventually("the lookup has begun") { nameServer.askedCount.withLock { $0 } > 0 }
        #expect(nameServer.askedCount.withLock { $0 } == 1, "one lookup serves all")
        nameServer.speak()
    }

    @Test("A dial stops waiting for a name when its event loop shuts down")
    func endedLoop() async throws {
        let nameServer = NameServer()
        defer { nameServer.speak() }
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        var dial: Dial? = Dial(
            to: "slow.example:1", tls: try authority.context(.client, "alice"), purpose: .client, on: group.next(),
            limits: AttackLab.patient, names: NameResolver { nameServer.answer($0) }
        ) { _ in }
        dial?.begin(timeout: .seconds(3600)) { _ in nil }
        let isReleased = { [weak dial] in dial == nil }
        dial = nil
        try await eventually("the lookup has begun") { nameServer.askedCount.withLock { $0 } > 0 }
        try await group.shutdownGracefully()
        #expect(isReleased())
    }

    @Test("The system resolver finds this machine by name, and reports why another name fails")
    func system() async throws {
        let endpoint = try Endpoint("localhost:7001")
        let found = await withCheckedContinuation { continuation in
            _ = NameResolver.shared.look(up: endpoint) { continuation.resume(returning: $0) }
        }
        #expect(try found.get().allSatisfy { $0.port == 7001 })
        #expect(try !found.get().isEmpty)
        #expect(try Endpoint("[::1]:5").address?.port == 5)
        #expect(try Endpoint("localhost:5").address == nil)
    }
}
