import NIOCore
import Raft
import RaftTransport
import TestSupport
import Testing

@Suite("A call over TLS", .live, .timeLimit(.minutes(20)))
struct CallTests {
    let authority: TestAuthority
    init() throws { authority = try TestAuthority() }

    @Test(
        "Request and answer arrive unchanged at every size",
        arguments: [0, 1, 16_384, 16_385, 65_536, 1 << 20, 4 << 20])
    func echo(count: Int) async throws {
        let server = try TestServer(authority)
        let connection = try await server.connect()
        let request = (0..<count).map { UInt8(truncatingIfNeeded: $0 &* 31) }
        let answer = try await connection.call(Methods.echo, request, timeout: .seconds(30))
        #expect(answer == request)
        #expect(connection.server.node == 1)
        await connection.close()
        #expect(!connection.isOpen)
        await server.server.stop()
    }

    @Test(
        "Concurrent large calls all get their answers, however little memory the server has",
        arguments: [512 << 20, 1 << 20])
    func manyLarge(memoryBytes: Int) async throws {
        var limits = TransportLimits()
        limits.stallTimeout = .seconds(120)
        limits.keepaliveTimeout = .seconds(120)
        limits.maximumQueuedBytes = 24 << 20
        limits.maximumMemoryBytes = memoryBytes
        let server = try TestServer(authority, limits: limits)
        let connections = [try await server.connect(limits: limits), try await server.connect(limits: limits)]
        try await withThrowingTaskGroup { group in
            // More than may be queued on one connection.
            for number in 0..<64 {
                group.addTask {
                    let request = [UInt8](repeating: UInt8(number), count: 1_000_000)
                    let answer = try await connections[number % 2].call(Methods.echo, request, timeout: .seconds(300))
                    #expect(answer.count == request.count && answer.last == request.last)
                }
            }
            try await group.waitForAll()
        }
        for connection in connections { await connection.close() }
        await server.server.stop()
    }

    @Test("Ten thousand concurrent calls on one connection each get their own answer")
    func tenThousand() async throws {
        let server = try TestServer(authority)
        let connection = try await server.connect()
        let wrong = Locked(0)
        await withTaskGroup(of: Void.self) { tasks in
            for number in 0..<10_000 {
                tasks.addTask {
                    let request = Array("call \(number)".utf8)
                    let answer = try? await connection.call(Methods.echo, request, timeout: .seconds(60))
                    if answer != request { wrong.withLock { $0 += 1 } }
                }
            }
        }
        #expect(wrong.withLock { $0 } == 0)
        await connection.close()
        await server.server.stop()
    }

    @Test("A refusal arrives with its status, text and details")
    func refusal() async throws {
        let server = try TestServer(authority)
        let connection = try await server.connect()
        let failure = await status { try await connection.call(Methods.fails, [], timeout: .seconds(20)) }
        #expect(failure?.code == .failedPrecondition)
        #expect(failure?.message == "not the leader; ask node 3")
        #expect(failure?.details == [7, 8, 9])
        await server.server.stop()
    }

    @Test("Only the first answer to a call counts")
    func answeredOnce() async throws {
        let server = try TestServer(authority)
        let connection = try await server.connect()
        for _ in 0..<10 {
            #expect(try await connection.call(Methods.twice, [], timeout: .seconds(20)) == [1])
        }
        await server.server.stop()
    }

    @Test("A call to an unknown method is refused as such")
    func unknownMethod() async throws {
        let server = try TestServer(authority)
        let connection = try await server.connect()
        let failure = await status { try await connection.call(Methods.unknown, [], timeout: .seconds(20)) }
        #expect(failure?.code == .unimplemented)
        await server.server.stop()
    }

    @Test("A call that the caller's role does not allow is refused before it reaches the handler")
    func permission() async throws {
        let server = try TestServer(authority)
        let connection = try await server.connect()
        let failure = await status { try await connection.call(Methods.adminOnly, [], timeout: .seconds(20)) }
        #expect(failure?.code == .permissionDenied)
        let admin = try await server.connect(.admin, "root")
        #expect(try await admin.call(Methods.adminOnly, [], timeout: .seconds(20)) == [1])
        let other = await status { try await admin.call(Methods.echo, [], timeout: .seconds(20)) }
        #expect(other?.code == .permissionDenied)
        await server.server.stop()
    }

    @Test("A call fails at its deadline, and the server learns that nobody waits for it")
    func deadline() async throws {
        let server = try TestServer(authority)
        let connection = try await server.connect()
        // On a slow machine a short deadline may pass before the call is sent. A longer one is tried then.
        var failure: RPCStatus?
        var timeout = Duration.milliseconds(50)
        repeat {
            timeout *= 2
            failure = await status { [timeout] in try await connection.call(Methods.never, [1], timeout: timeout) }
            #expect(failure?.code == .deadlineExceeded)
        } while failure?.wasSent != true && timeout < .seconds(20)
        try #require(failure?.wasSent == true)
        let call = await server.arrivals.next()
        #expect(call.timeout.map { $0 <= timeout } == true)
        // The cancel frame arrives before this call's request.
        #expect(try await connection.call(Methods.echo, [4], timeout: .seconds(20)) == [4])
        #expect(call.isCancelled)
        // A late answer has no effect.
        call.respond([9])
        #expect(try await connection.call(Methods.echo, [5], timeout: .seconds(20)) == [5])
        await server.server.stop()
    }

    @Test("A call to a server that is stopping reports an unavailable server, not a refused certificate")
    func stopping() async throws {
        for round in 0..<40 {
            let server = try TestServer(authority)
            async let failure = status { try await server.connect().call(Methods.echo, [1], timeout: .seconds(20)) }
            // The server stops at any moment of the handshake.
            try await Task.sleep(for: .microseconds(200 * round))
            await server.server.stop()
            let code = await failure?.code
            #expect(code == nil || code == .unavailable, "round \(round)")
        }
    }

    @Test("Cancelling the task cancels the call")
    func cancellation() async throws {
        let server = try TestServer(authority)
        let connection = try await server.connect()
        let task = Task { await status { try await connection.call(Methods.never, [1], timeout: .seconds(60)) } }
        let call = await server.arrivals.next()
        #expect(!call.isCancelled)
        task.cancel()
        #expect(await task.value?.code == .cancelled)
        // The cancel frame arrives before this call's request.
        #expect(try await connection.call(Methods.echo, [5], timeout: .seconds(20)) == [5])
        #expect(call.isCancelled)
        await server.server.stop()
    }

    @Test("A call from a task that is already cancelled is never sent")
    func cancelledBefore() async throws {
        let server = try TestServer(authority)
        let connection = try await server.connect()
        let task = Task {
            withUnsafeCurrentTask { $0?.cancel() }
            return await status { try await connection.call(Methods.never, [1], timeout: .seconds(60)) }
        }
        let failure = try #require(await task.value)
        #expect(failure.code == .cancelled && !failure.wasSent)
        #expect(try await connection.call(Methods.echo, [5], timeout: .seconds(20)) == [5])
        await server.server.stop()
    }

    @Test("A cancelled call counts towards the limit until its handler has answered")
    func cancelledKeepsPlace() async throws {
        var limits = TransportLimits()
        limits.maximumCallsInFlight = 1
        let server = try TestServer(authority, limits: limits)
        let connection = try await server.connect()
        let task = Task { await status { try await connection.call(Methods.never, [1], timeout: .seconds(60)) } }
        let call = await server.arrivals.next()
        task.cancel()
        #expect(await task.value?.code == .cancelled)
        let refused = await status { try await connection.call(Methods.echo, [5], timeout: .seconds(20)) }
        #expect(refused?.code == .resourceExhausted)
        call.respond([9])
        // The answer and the next call reach the server's loop by different ways, in any order.
        var late: RPCStatus?
        repeat {
            late = await status { try await connection.call(Methods.echo, [5], timeout: .seconds(20)) }
        } while late?.code == .resourceExhausted
        #expect(late == nil)
        await server.server.stop()
    }

    @Test("When a connection breaks, a sent call may have arrived; one that still waited for a place has not")
    func brokenConnection() async throws {
        var limits = TransportLimits()
        limits.maximumCallsInFlight = 1
        let server = try TestServer(authority, limits: limits)
        let connection = try await server.connect()
        async let sent = status { try await connection.call(Methods.never, [1], timeout: .seconds(60)) }
        _ = await server.arrivals.next()
        async let waiting = status { try await connection.call(Methods.never, [2], timeout: .milliseconds(40)) }
        let unsent = await waiting
        #expect(unsent?.code == .deadlineExceeded)
        #expect(unsent?.wasSent == false)
        await server.server.stop()
        let broken = await sent
        #expect(broken?.code == .unavailable)
        #expect(broken?.wasSent == true)
        let late = await status { try await connection.call(Methods.echo, [], timeout: .seconds(20)) }
        #expect(late?.code == .unavailable)
        #expect(late?.wasSent == false)
        #expect(!connection.isOpen)
    }

    @Test("A request above the size limit is refused before it is sent")
    func tooLarge() async throws {
        let server = try TestServer(authority)
        let connection = try await server.connect()
        let request = [UInt8](repeating: 0, count: (4 << 20) + 1)
        let failure = await status { try await connection.call(Methods.echo, request, timeout: .seconds(20)) }
        #expect(failure?.code == .invalidArgument)
        #expect(failure?.wasSent == false)
        #expect(try await connection.call(Methods.echo, [5], timeout: .seconds(20)) == [5])
        await server.server.stop()
    }

    @Test("Calls above the limit wait for a free place")
    func places() async throws {
        var limits = TransportLimits()
        limits.maximumCallsInFlight = 2
        let server = try TestServer(authority, limits: limits)
        let connection = try await server.connect()
        let answers = await withTaskGroup(of: Bool.self) { tasks in
            for number in 0..<100 {
                tasks.addTask {
                    (try? await connection.call(Methods.echo, [UInt8(number)], timeout: .seconds(60))) == [
                        UInt8(number)
                    ]
                }
            }
            return await tasks.reduce(into: 0) { $0 += $1 ? 1 : 0 }
        }
        #expect(answers == 100)
        await server.server.stop()
    }
}
