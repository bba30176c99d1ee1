import Raft
import RaftProtocol
import RaftTransport
import TestSupport
import Testing

@testable import RaftRouting

/// A node that echoes the calls that come alone. The test answers the first attempts. Only the test moves the time.
private final class HandNode: Connector, Channel, DirectChannel, ClientClock {
    struct Attempt {
        let method: Method
        let request: [UInt8]
        let answer: @Sendable (Result<[UInt8], RPCStatus>) -> Void
    }
    let attempts = Locked<[Attempt]>([])
    let alone = Locked<[ProposeRequest]>([])
    private let lastSession = Locked<UInt64>(0)
    let time = Locked(Duration.zero)
    let timers = Locked<[Block]>([])

    var now: Duration { time.withLock { $0 } }
    func run(within time: Duration, _ work: @escaping @Sendable () -> Void) {
        timers.withLock { $0.append(Block(work)) }
    }
    func pause(_ duration: Duration) async throws { try Task.checkCancellation() }
    func waitOut(_ duration: Duration) async throws { try await Task.sleep(for: .seconds(1000)) }

    var isOpen: Bool { true }
    var isInDoubt: Bool { false }
    var direct: (any DirectChannel)? { self }
    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) -> any Channel { self }
    func close() {}
    func openStream(_ method: Method, _ listener: any ClientStreamListener) -> any ClientStream {
        preconditionFailure("a batch is no stream")
    }

    func call(_ method: Method, _ request: [UInt8], timeout: Duration) throws(RPCStatus) -> [UInt8] {
        if method.id == ClientMethods.registerSession.id {
            lastSession.withLock { $0 += 1 }
            return RegisterSessionResponse(session: SessionID(lastSession.withLock { $0 })).encoded()
        }
        let request = try ProposeRequest(decoding: request)
        alone.withLock { $0.append(request) }
        return ProposeResponse(output: request.command).encoded()
    }

    func call(
        _ method: Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
        completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
    ) {
        attempts.withLock { $0.append(Attempt(method: method, request: request, answer: completion)) }
    }

    func next() async throws -> Attempt {
        try await eventually("a call arrives") { attempts.withLock { !$0.isEmpty } }
        return attempts.withLock { $0.removeFirst() }
    }
}

@Suite("What becomes of the commands in a batch", .timeLimit(.minutes(20)))
struct BatchAttemptTests {
    private typealias Caller = Task<Result<[UInt8], RaftClientError>, Never>
    private let node = HandNode()
    private let router: CallRouter

    init() async throws {
        router = CallRouter(endpoints: ["a"], connector: node, options: .init(), clock: node, random: { 0 })
        while router.directory.withLock({ $0.leader == nil }) { _ = try await router.write(command: [0], timeout: nil) }
        node.alone.withLock { $0 = [] }
    }

    private var alone: [ProposeRequest] { node.alone.withLock { $0.sorted { $0.command[0] < $1.command[0] } } }

    private func start(_ command: UInt8) -> Caller {
        Task { [router] in
            do throws(RaftClientError) {
                return .success(try await router.write(command: [command], timeout: nil))
            } catch {
                return .failure(error)
            }
        }
    }

    private var commandLane: Lane { router.lanes.commands(hasKeys: false, wantsIDs: false) }

    /// Makes the commands 1 to 3 wait behind four others. `open` answers those.
    private func waiting() async throws -> (callers: [Caller], open: () async -> Void) {
        var first: [(Caller, HandNode.Attempt)] = []
        for _ in 1...4 { first.append((start(0), try await node.next())) }
        var callers: [Caller] = []
        for command in 1...3 {
            callers.append(start(UInt8(command)))
            try await eventually("it waits") { commandLane.rules.withLock { $0.waitingCount == command } }
        }
        return (
            callers,
            {
                for (caller, attempt) in first {
                    #expect(attempt.method.id == ClientMethods.propose.id)
                    attempt.answer(.success(ProposeResponse(output: [9]).encoded()))
                    #expect(await caller.value == .success([9]))
                }
            }
        )
    }

    private func batch() async throws -> (callers: [Caller], numbers: [SessionRequest], attempt: HandNode.Attempt) {
        let (callers, open) = try await waiting()
        await open()
        let attempt = try await node.next()
        let request = try ProposeBatchRequest(decoding: attempt.request)
        #expect(attempt.method.id == ClientMethods.proposeBatch.id && request.commands == [[1], [2], [3]])
        return (callers, request.sessions, attempt)
    }

    /// The first byte of each output, or the code of the error. Checks that no session number stays in use.
    private func ends(of callers: [Caller]) async -> [String] {
        var ends: [String] = []
        for caller in callers {
            switch await caller.value {
            case .success(let output): ends.append("\(output[0])")
            case .failure(let error): ends.append("\(error.code)")
            }
        }
        #expect(router.sessions?.all.allSatisfy { $0.openCount == 0 } == true)
        return ends
    }

    @Test(
        "Commands that want their ids share a batch, and a node that names none is an error", arguments: [true, false])
    func ids(areNamed: Bool) async throws {
        func start(_ command: UInt8) -> Task<LogID, any Error> {
            Task { [router] in try await router.writeWithID(command: [command], timeout: nil).id }
        }
        func check(_ caller: Task<LogID, any Error>, gets id: LogID) async throws {
            if areNamed {
                #expect(try await caller.value == id)
                return
            }
            let error = await #expect(throws: RaftClientError.self) { try await caller.value }
            #expect(error?.code == .outcomeUnknown)
            #expect(error?.message.contains("was applied") == true)
            #expect(error?.message.contains("upgrade all members") == true)
        }
        var first: [(Task<LogID, any Error>, HandNode.Attempt)] = []
        for _ in 1...4 { first.append((start(0), try await node.next())) }
        var callers: [Task<LogID, any Error>] = []
        for count in 1...2 {
            callers.append(start(UInt8(count)))
            try await eventually("it waits") {
                router.lanes.commands(hasKeys: false, wantsIDs: true).rules.withLock { $0.waitingCount == count }
            }
        }
        let ids = [LogID(term: 1, index: 5), LogID(term: 2, index: 9)]
        for (caller, attempt) in first {
            #expect(try ProposeRequest(decoding: attempt.request).wantsID)
            attempt.answer(.success(ProposeResponse(output: [9], id: areNamed ? ids[0] : nil).encoded()))
            try await check(caller, gets: ids[0])
        }
        let attempt = try await node.next()
        #expect(try ProposeBatchRequest(decoding: attempt.request).wantsIDs)
        attempt.answer(
            .success(BatchResponse(results: [.success([1]), .success([2])], ids: areNamed ? ids : []).encoded()))
        for (caller, id) in zip(callers, ids) { try await check(caller, gets: id) }
        #expect(alone.isEmpty)
    }

    @Test("Commands with keys share a batch of their own method")
    func keys() async throws {
        func start(_ key: String) -> Task<[UInt8], any Error> {
            Task { [router] in try await router.write(command: [1], key: key, timeout: nil) }
        }
        var first: [(Task<[UInt8], any Error>, HandNode.Attempt)] = []
        for _ in 1...4 { first.append((start("first"), try await node.next())) }
        var callers: [Task<[UInt8], any Error>] = []
        for key in ["a", "b"] {
            callers.append(start(key))
            try await eventually("it waits") { [count = callers.count] in
                router.lanes.commands(hasKeys: true, wantsIDs: false).rules.withLock { $0.waitingCount == count }
            }
        }
        for (caller, attempt) in first {
            #expect(attempt.method.id == ClientMethods.proposeWithKey.id)
            #expect(try ProposeRequest(decoding: attempt.request).key == Array("first".utf8))
            attempt.answer(.success(ProposeResponse(output: [9]).encoded()))
            #expect(try await caller.value == [9])
        }
        let attempt = try await node.next()
        #expect(attempt.method.id == ClientMethods.proposeBatchWithKeys.id)
        #expect(try ProposeBatchRequest(decoding: attempt.request).keys == [[97], [98]])
        attempt.answer(.success(BatchResponse(results: [.success([1]), .success([2])]).encoded()))
        for (caller, output) in zip(callers, [1, 2] as [UInt8]) { #expect(try await caller.value == [output]) }
    }

    @Test("Each caller gets its own result, and only what can succeed elsewhere is repeated")
    func split() async throws {
        let (callers, numbers, attempt) = try await batch()
        let trap = RPCStatus(RaftError(.invalidConfiguration, "the program has trapped"))
        attempt.answer(
            .success(BatchResponse(results: [.success([7]), .failure(trap), .failure(.notLeader())]).encoded()))
        #expect(await ends(of: callers) == ["7", "refused", "3"])
        #expect(alone.map(\.session) == [numbers[2]])
    }

    @Test(
        "Without a usable answer, each command is repeated with its number",
        arguments: [
            .failure(RPCStatus(.unavailable, "the connection is closed")), .success([0xFF]),
            .success(BatchResponse(results: [.success([7])]).encoded()),
            .success(BatchResponse(results: [], rest: 1).encoded()),
            .success(BatchResponse(results: Array(repeating: .success([7]), count: 4)).encoded()),
        ] as [Result<[UInt8], RPCStatus>])
    func repeated(answer: Result<[UInt8], RPCStatus>) async throws {
        let (callers, numbers, attempt) = try await batch()
        attempt.answer(answer)
        #expect(await ends(of: callers) == ["1", "2", "3"])
        #expect(alone.map(\.session) == numbers)
    }

    @Test("Results that follow later are fetched; if they are lost, their commands keep their numbers")
    func rest() async throws {
        let (callers, numbers, attempt) = try await batch()
        attempt.answer(.success(BatchResponse(results: [.success([7])], rest: 5).encoded()))
        let second = try await node.next()
        #expect(try ReadRestRequest(decoding: second.request).rest == 5)
        second.answer(.success(BatchResponse(results: [.success([8])], rest: 6).encoded()))
        try await node.next().answer(.failure(RPCStatus(refusing: "there are no such results")))
        #expect(await ends(of: callers) == ["7", "8", "3"])
        #expect(alone.map(\.session) == [numbers[2]])
    }

    @Test("The connection's timer sends the calls that wait behind an answered batch, without any task")
    func gathering() async throws {
        func add() { commandLane.add([1], begun: node.now, timeout: .seconds(60), of: router) { _ in } }
        for _ in 1...8 { add() }
        for _ in 1...4 { try await node.next().answer(.success(ProposeResponse(output: [9]).encoded())) }
        let round = try await node.next()
        add()
        node.time.withLock { $0 = .milliseconds(8) }
        round.answer(.success(BatchResponse(results: Array(repeating: .success([7]), count: 4)).encoded()))
        add()
        #expect(node.attempts.withLock { $0.isEmpty })
        for timer in node.timers.withLock({ $0 }) { timer.activate() }
        let next = try #require(node.attempts.withLock { $0.first })
        #expect(try ProposeBatchRequest(decoding: next.request).commands.count == 2)
    }

    @Test("A command that has had no effect moves from an expired session to a new one")
    func expiredSession() async throws {
        let (callers, numbers, attempt) = try await batch()
        let expired = RPCStatus(RaftError(.sessionExpired, "it has expired", outcome: .unknown))
        attempt.answer(.success(BatchResponse(results: [.success([7]), .success([8]), .failure(expired)]).encoded()))
        #expect(await ends(of: callers) == ["7", "8", "3"])
        #expect(alone.count == 1 && alone.first?.session?.session != numbers[2].session)
    }

    @Test("A cancelled caller returns at once, learns whether it was sent, and leaves the others in their batch")
    func cancellation() async throws {
        let (callers, open) = try await waiting()
        callers[0].cancel()
        _ = await callers[0].value
        await open()
        let attempt = try await node.next()
        #expect(try ProposeBatchRequest(decoding: attempt.request).commands == [[2], [3]])
        callers[1].cancel()
        _ = await callers[1].value
        attempt.answer(.success(BatchResponse(results: [.failure(.notLeader()), .success([8])]).encoded()))
        #expect(await ends(of: callers) == ["cancelled", "outcomeUnknown", "8"])
        #expect(alone.isEmpty)
    }
}
