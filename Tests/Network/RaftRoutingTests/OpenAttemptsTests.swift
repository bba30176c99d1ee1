import Raft
import RaftProtocol
import RaftTransport
import TestSupport
import Testing

@testable import RaftRouting

/// Nodes whose commands the test answers, and a clock that it moves.
private final class SlowCluster: Connector, ClientClock {
    struct Attempt {
        let endpoint: String
        let timeout: Duration
        let answer = OpenAttempts.Answer()

        func reply(_ output: UInt8) { answer.end(.success(ProposeResponse(output: [output]).encoded())) }
    }
    let attempts = Locked<[Attempt]>([])
    let time = Locked(Duration.zero)
    /// When each timer that sleeps is due.
    let sleepers = Locked<[Duration]>([])
    let isSlow = Locked(false)

    var now: Duration { time.withLock { $0 } }
    func pause(_ duration: Duration) async throws { try await Task.sleep(for: .milliseconds(1)) }
    func waitOut(_ duration: Duration) async throws {
        try Task.checkCancellation()
        let end = now + duration
        sleepers.withLock { $0.append(end) }
        defer { sleepers.withLock { ends in _ = ends.firstIndex(of: end).map { ends.remove(at: $0) } } }
        while now < end { try await pause(.zero) }
    }

    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) -> any Channel { SlowNode(endpoint, self) }

    func next() async throws -> Attempt {
        try await eventually("a call arrives") { attempts.withLock { !$0.isEmpty } }
        return attempts.withLock { $0.removeFirst() }
    }
}

private final class SlowNode: Channel, DirectChannel {
    private let endpoint: String
    private let cluster: SlowCluster

    init(_ endpoint: String, _ cluster: SlowCluster) {
        self.endpoint = endpoint
        self.cluster = cluster
    }

    var isOpen: Bool { true }
    var isInDoubt: Bool { false }
    var direct: (any DirectChannel)? { self }
    func close() {}
    func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream {
        preconditionFailure("a command is no stream")
    }

    private func begin(_ timeout: Duration) -> OpenAttempts.Answer {
        let attempt = SlowCluster.Attempt(endpoint: endpoint, timeout: timeout)
        if cluster.isSlow.withLock({ $0 }) {
            cluster.attempts.withLock { $0.append(attempt) }
        } else {
            attempt.reply(0)
        }
        return attempt.answer
    }

    func call(_ method: Method, _ request: [UInt8], timeout: Duration) async throws(RPCStatus) -> [UInt8] {
        guard method.id == ClientMethods.propose.id else {
            return RegisterSessionResponse(session: SessionID(1)).encoded()
        }
        let answer = begin(timeout)
        let result = await withTaskCancellationHandler {
            await answer.value()
        } onCancel: {
            answer.end(.failure(RPCStatus(.cancelled, "the caller cancelled")))
        }
        return try result.get()
    }

    func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
        completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        let answer = begin(timeout)
        answer.whenEnded { answer.result.map(completion) }
    }
}

@Suite("Attempts that are overdue", .timeLimit(.minutes(20)))
struct OpenAttemptsTests {
    /// The first travels in a batch, and the second alone.
    static let sizes = [1, 20_000]

    private struct Call {
        /// Ends with the output, or the code of the error.
        let task: Task<String, Never>
        let first: SlowCluster.Attempt
        let second: SlowCluster.Attempt
    }

    /// Returns a command whose first attempt is overdue, and which has made another.
    private func overdueCall(size: Int) async throws -> Call {
        let cluster = SlowCluster()
        var options = RaftClientOptions()
        options.keepsAttemptsOpen = true
        options.timeout = .seconds(100)
        let router = CallRouter(
            endpoints: ["a", "b"], connector: cluster, options: options, clock: cluster, random: { 0 })
        for endpoint in router.endpoints {
            _ = try await router.pool.channel(to: endpoint, purpose: .client, within: .seconds(1))
        }
        while router.directory.withLock({ $0.leader == nil }) { _ = try await router.write(command: [0], timeout: nil) }
        cluster.isSlow.withLock { $0 = true }
        cluster.time.withLock { $0 = .seconds(1) }
        let task = Task {
            do throws(RaftClientError) {
                return "\(try await router.write(command: [UInt8](repeating: 1, count: size), timeout: nil))"
            } catch {
                return "\(error.code)"
            }
        }
        let first = try await cluster.next()
        try await eventually("its timer sleeps") { cluster.sleepers.withLock { $0.contains(.seconds(3)) } }
        cluster.time.withLock { $0 = .seconds(3) }
        let second = try await cluster.next()
        #expect(first.timeout > .seconds(60))
        return Call(task: task, first: first, second: second)
    }

    @Test("A slow node's answer is taken, and ends the other attempt", arguments: sizes)
    func slow(size: Int) async throws {
        let call = try await overdueCall(size: size)
        call.first.reply(7)
        #expect(await call.task.value == "[7]")
        #expect(await call.second.answer.value().failure?.code == .cancelled)
    }

    @Test("A node that is stuck does not keep the call from another", arguments: sizes)
    func stuck(size: Int) async throws {
        let call = try await overdueCall(size: size)
        #expect(call.second.endpoint != call.first.endpoint)
        call.second.reply(8)
        #expect(await call.task.value == "[8]")
    }

    @Test("While an attempt is open, a refusal of another leaves the outcome unknown", arguments: sizes)
    func refused(size: Int) async throws {
        let call = try await overdueCall(size: size)
        call.second.answer.end(.failure(RPCStatus(refusing: "no")))
        #expect(await call.task.value == "outcomeUnknown")
    }

    @Test("A cancelled caller waits for no attempt", arguments: sizes)
    func cancelled(size: Int) async throws {
        let call = try await overdueCall(size: size)
        call.task.cancel()
        #expect(await call.task.value == "outcomeUnknown")
    }
}
