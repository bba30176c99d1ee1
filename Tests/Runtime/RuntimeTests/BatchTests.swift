import Foundation
import NIOPosix
import TestSupport
import Testing

@testable import RaftActors
@testable import RaftNodes
@testable import RaftRouting

private struct Tally: ReplicatedActor {
    static let kind = "tally"
    static let messages: [any ActorMessage<Self>.Type] = [Mark.self, Weigh.self]
    static let queries: [any ActorQuery<Self>.Type] = [Marks.self]
    var count = 0
}

private struct Mark: ActorMessage {
    struct Receipt: Codable {
        var count: Int
        var entry: UInt64
        var caller: String?
        var text: String
    }
    static let name = "mark"
    var data: Data?
    var replyBytes = 0

    func apply(to tally: inout Tally, in context: inout Tally.Context) -> Receipt {
        tally.count += 1
        return Receipt(
            count: tally.count, entry: context.entry.index.rawValue, caller: context.caller,
            text: String(repeating: "x", count: replyBytes))
    }
}

/// Its decoder draws the ticket of a client that sends none.
private struct Weigh: ActorMessage {
    static let name = "weigh"
    static let allowedTickets = Locked<[UInt64]>([])
    var weight: Double
    var ticket: UInt64

    init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        weight = try fields.decode(Double.self, forKey: .weight)
        ticket = try fields.decodeIfPresent(UInt64.self, forKey: .ticket) ?? .random(in: 0 ... .max)
    }

    func apply(to tally: inout Tally) -> UInt64 { ticket }
}

private struct Marks: ActorQuery {
    static let name = "marks"
    /// Holds the thread after its trap, as the signal handler does.
    static let afterTrap = DispatchSemaphore(value: 0)
    var traps = false

    func answer(from tally: Tally) -> Int {
        if traps, TrapScope.noteTrap() { Self.afterTrap.wait() }
        return tally.count
    }
}

private enum Tallies: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Tally.self]
    static let groupCount = 1

    static func allows(_ call: ActorCall) -> Bool {
        if call.id == "trap" { TrapScope.noteTrap() }
        if let message = call.message as? Weigh { Weigh.allowedTickets.withLock { $0.append(message.ticket) } }
        return !["secret", "trap"].contains(call.id)
    }
}

private typealias Group = ActorGroup<Tallies>

/// Was a plain state machine before version 1.
private struct PlainEcho: StateMachine, Codable {
    func apply(_ command: Echo.Command, at id: LogID) -> [UInt8] { command.output }
}

private struct Echo: ReplicatedApplication, Codable {
    struct Command: ReplicatedCommand, Codable { var output: [UInt8] }
    static let firstVersion: UInt32 = 1

    mutating func apply(_ command: Command, in context: inout ApplicationContext<Self>) -> [UInt8] { command.output }
}

/// Connects like a client, counts the batches, and can lose their answers.
private final class Spy: Connector {
    struct State {
        var batchCount = 0
        var losesAnswers = false
    }
    let state = Locked(State())
    private let tls: TLSContext
    var batchCount: Int { state.withLock { $0.batchCount } }

    init(_ files: TLSFiles) throws { tls = try TLSContext(files) }

    func connect(to endpoint: String, purpose: Purpose, timeout: Duration) async throws(RPCStatus) -> any Channel {
        let group = MultiThreadedEventLoopGroup.singleton
        let base = try await RPCConnection.connect(
            to: endpoint, tls: tls, purpose: purpose, on: group, timeout: timeout)
        return Watched(base, state)
    }

    private final class Watched: ChannelWrapper, DirectChannel {
        let base: any Channel
        private let state: Locked<State>

        init(_ base: any Channel, _ state: Locked<State>) { (self.base, self.state) = (base, state) }
        var direct: (any DirectChannel)? { self }
        func close() async { await base.close() }

        func call(_ method: RaftTransport.Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool)
            async throws(RPCStatus) -> [UInt8]
        {
            try await base.call(method, request, timeout: timeout, endsInDoubt: endsInDoubt)
        }

        func call(
            _ method: RaftTransport.Method, _ request: [UInt8], timeout: Duration, endsInDoubt: Bool,
            completion: @escaping @Sendable (Result<[UInt8], RPCStatus>) -> Void
        ) {
            let isBatch = [ClientMethods.proposeBatch.id, ClientMethods.askBatch.id].contains(method.id)
            let now = state.withLock { state in
                if isBatch { state.batchCount += 1 }
                return state
            }
            base.direct?.call(method, request, timeout: timeout, endsInDoubt: endsInDoubt) {
                let isLost = isBatch && now.losesAnswers && now.batchCount.isMultiple(of: 2)
                completion(isLost ? .failure(RPCStatus(.unavailable, "the answer is lost")) : $0)
            }
        }
    }
}

@Suite("Batches of messages and queries", .loopbackRange, .serialized, .timeLimit(.minutes(20)))
struct BatchTests {
    private let patience = Duration.seconds(200)
    private let lab: RuntimeLab
    private let ip = "127.24.\(Int.random(in: 0...255)).\(Int.random(in: 1...254))"

    init() throws {
        lab = try RuntimeLab(nodes: 1...3)
        for (id, role, name) in [(7, .admin, "ops"), (8, .client, "bob"), (9, .client, "ann")]
            as [(NodeID, Role, String)]
        {
            try lab.authority.issue(Principal(cluster: "test", role: role, name: name))
                .write(certificate: lab.files(id).certificate, key: lab.files(id).key)
        }
    }

    private func address(_ id: UInt64) -> String { "\(ip):2400\(id)" }

    private func node(
        _ id: UInt64 = 1, of count: UInt64 = 1, limits: TransportLimits = TransportLimits(),
        commandBytes: Int = 1 << 20, raisesVersion: Bool = true,
        _ body: @escaping @Sendable (RaftNode<Group>) async throws -> Void
    ) async throws {
        var options = NodeOptions<Group>()
        options.clients.allowActors()
        (options.audit, options.limits) = (lab.directory.file("audit-\(id)"), limits)
        try await withRaftNode(
            id: NodeID(id), directory: lab.data(NodeID(id)), machine: Group(), listen: address(id),
            tls: lab.files(NodeID(id)), members: InitialMembers((1...count).map { (NodeID($0), address($0)) }),
            options: options,
            configure: { ($0.maximumCommandBytes, $0.raisesClusterVersion) = (commandBytes, raisesVersion) },
            logger: lab.logger,
            { node in
                _ = try await node.state.until { _ in true }
                try await body(node)
            })
    }

    // MARK: At the node

    private func connect(as id: NodeID = 9) async throws -> RPCConnection {
        try await RPCConnection.connect(
            to: address(1), tls: TLSContext(lab.files(id)), purpose: .client, on: MultiThreadedEventLoopGroup.singleton,
            timeout: patience)
    }

    private func bytes(_ message: Mark = Mark(), to id: String) throws -> [UInt8] {
        var bytes: [UInt8] = []
        try Group.Command(message, to: id).encode(into: &bytes)
        return bytes
    }

    private func batch(_ commands: [[UInt8]], _ node: RaftNode<Group>) async throws -> ProposeBatchRequest {
        var numbers = SessionNumbers(try await node.sessions.register())
        return ProposeBatchRequest(commands: commands.map { $0[...] }, sessions: commands.map { _ in numbers.next() })
    }

    private func send(_ batch: ProposeBatchRequest, _ connection: RPCConnection) async throws -> BatchResponse {
        try BatchResponse(
            decoding: await connection.call(ClientMethods.proposeBatch, batch.encoded(), timeout: patience))
    }

    private func ask(_ queries: [(Marks, String)], _ connection: RPCConnection, name: String = "tally/marks")
        async throws -> BatchResponse
    {
        let request = AskBatchRequest(
            names: queries.dropLast().map { _ in "tally/marks" } + [name],
            queries: try queries.map { try CodedValue.message(ActorQuestion<Tallies, Marks>($0, of: $1)) },
            consistency: .linearizable)
        return try BatchResponse(
            decoding: await connection.call(ClientMethods.askBatch, request.encoded(), timeout: patience))
    }

    /// "done", or the code of the error.
    private func ends(_ response: BatchResponse) -> [String] {
        response.results.map { if case .failure(let status) = $0 { status.detail?.code ?? "" } else { "done" } }
    }

    private func receipt(_ result: Result<[UInt8], RPCStatus>) throws -> Mark.Receipt {
        try CodedValue.message(Mark.Receipt.self, from: result.get(), isStrict: true)
    }

    @Test("Each message has its own entry, permission and reply, and a repeated batch changes nothing")
    func ownResults() async throws {
        try await node(commandBytes: 10_000) { node in
            let (ann, plain) = (try await connect(), try bytes(to: "a"))
            let large = try bytes(Mark(data: Data(count: 20_000)), to: "a")
            let request = try await batch([plain, try bytes(to: "secret"), [1, 2], large, plain], node)
            let response = try await send(request, ann)
            #expect(ends(response) == ["done", "notAuthorized", "refused", "tooLarge", "done"])
            let (first, last) = (try receipt(response.results[0]), try receipt(response.results[4]))
            #expect(first.count == 1 && last.count == 2 && last.entry == first.entry + 1)
            #expect(last.caller == "raft://test/client/ann")
            #expect(try await send(request, ann) == response)
            #expect(ends(try await send(request, connect(as: 8)))[0] == "notAuthorized")

            let queries = ["a", "secret", "b", "a"].map { (Marks(), $0) }
            let answers = try await ask(queries, ann, name: "tally/other")
            #expect(ends(answers) == ["done", "notAuthorized", "done", "refused"])
            #expect(answers.results[0] == .success([2]) && answers.results[2] == .success([0]))
        }
        let audit = try String(contentsOfFile: lab.directory.file("audit-1"), encoding: .utf8)
        #expect(audit.contains(#"may not send this command: message mark to tally \"secret\""#))
        #expect(audit.contains("may not ask this tally/marks"))
    }

    @Test("A trap is held for the one call that caused it, and the others may be repeated")
    func traps() async throws {
        try await node { node in
            let ann = try await connect()
            let request = try await batch(["a", "trap", "b"].map { try bytes(to: $0) }, node)
            #expect(ends(try await send(request, ann)) == ["unavailable", "invalidConfiguration", "unavailable"])
            #expect(ends(try await send(request, ann)) == ["done", "invalidConfiguration", "done"])

            let queries = [(Marks(), "a"), (Marks(), "b"), (Marks(traps: true), "c")]
            let trapped = try await ask(queries, ann)
            Marks.afterTrap.signal()
            #expect(ends(trapped) == ["unavailable", "unavailable", "invalidConfiguration"])
            // On a busy machine the thread stands still for so long that it also counts as a hang, until the next look.
            try await eventually("only the query that has trapped is refused") {
                (try? await ends(ask(queries, ann))) == ["done", "done", "invalidConfiguration"]
                    && node.traps?.problems.count == 2
            }
            let problems = node.traps?.problems ?? []
            for name in [#"message mark to tally "trap", from raft://test/client/ann"#, #"query tally/marks of "c""#] {
                #expect(problems.contains { $0.contains(name) }, "\(problems)")
            }
        }
    }

    @Test("Replies that exceed a response follow in further ones, once, and only to their caller")
    func largeReplies() async throws {
        try await node { node in
            let (ann, sizes) = (try await connect(), [1_500_000, 3_000_000, 5_000_000, 0, 1_500_000])
            var response = try await send(batch(sizes.map { try bytes(Mark(replyBytes: $0), to: "a") }, node), ann)
            while response.rest != 0 {
                let request = ReadRestRequest(rest: response.rest).encoded()
                let bob = try await connect(as: 8)
                await #expect(throws: RPCStatus.self) {
                    try await bob.call(ClientMethods.readRest, request, timeout: patience)
                }
                let next = try BatchResponse(
                    decoding: await ann.call(ClientMethods.readRest, request, timeout: patience))
                await #expect(throws: RPCStatus.self) {
                    try await ann.call(ClientMethods.readRest, request, timeout: patience)
                }
                response = BatchResponse(results: response.results + next.results, rest: next.rest)
            }
            #expect(ends(response) == ["done", "done", "replyDropped", "done", "done"])
            for at in [0, 1, 3, 4] { #expect(try receipt(response.results[at]).text.utf8.count == sizes[at]) }
        }
    }

    @Test("Each call of a batch counts in its caller's quota, and a malformed batch has no effect")
    func limits() async throws {
        var limits = TransportLimits()
        limits.maximumCallsInFlightPerCaller = 10
        try await node(limits: limits) { node in
            let (ann, command) = (try await connect(), try bytes(to: "a"))
            for (count, code) in [(11, .resourceExhausted), (257, .invalidArgument)] as [(Int, RPCStatus.Code)] {
                let request = try await batch(Array(repeating: command, count: count), node)
                #expect(await #expect(throws: RPCStatus.self) { try await send(request, ann) }?.code == code)
            }
            let numberless = ProposeBatchRequest(commands: [command[...]], sessions: [])
            await #expect(throws: RPCStatus.self) { try await send(numberless, ann) }
            #expect(try await send(.init(commands: [], sessions: []), ann).results.isEmpty)
            for total in [10, 20] {
                let response = try await send(batch(Array(repeating: command, count: 10), node), ann)
                #expect(try receipt(response.results[9]).count == total)
            }
        }
    }

    @Test("Each call of a batch is counted by its own end")
    func counts() async throws {
        try await node { node in
            let ann = try await connect()
            _ = try await send(batch(["a", "secret", "b"].map { try bytes(to: $0) }, node), ann)
            // The first trap also fails the two calls beside it.
            _ = try await send(batch(["a", "trap", "b"].map { try bytes(to: $0) }, node), ann)
            _ = try await ask(["a", "secret", "secret", "b", "c"].map { (Marks(), $0) }, ann)
            try await withAdminClient(endpoints: [address(1)], tls: lab.files(7)) { admin in
                let activity = try #require(await admin.status(of: address(1), timeout: patience).activity)
                #expect([activity.writeCount, activity.readCount, activity.failureCount] == [2, 3, 2])
            }
        }
    }

    @Test("The log gets the message that was allowed, as the node encodes it")
    func ownEncoding() async throws {
        func weigh(_ weight: Double) throws -> [UInt8] {
            try CodedValue.message(["tally", "a", "weigh", nil]).dropLast() + CodedValue.message(["weight": weight])
        }
        let commands = [try weigh(.nan), try weigh(1)]
        try await node { node in
            let response = try await send(batch(commands, node), connect())
            #expect(ends(response) == ["refused", "done"])
            #expect(#expect(throws: RPCStatus.self) { try response.results[0].get() }?.message.contains("NaN") == true)
            let ticket = try CodedValue.message(UInt64.self, from: response.results[1].get(), isStrict: true)
            #expect(Weigh.allowedTickets.withLock { $0.count == 2 && $0[1] == ticket })
        }
    }

    @Test("A client's bytes enter the log as bytes, also under a hold", arguments: [true, false])
    func dataForm(raisesVersion: Bool) async throws {
        // As a list of numbers it takes twice its size, which is above the limit.
        let message = Mark(data: Data(repeating: 200, count: 8000))
        try await node(commandBytes: 10_000, raisesVersion: raisesVersion) {
            let response = try await send(batch([bytes(message, to: "a")], $0), connect())
            #expect(ends(response) == ["done"])
        }
    }

    @Test(
        "An output that begins like an envelope reaches its caller, before and after a machine becomes an application")
    func bareOutputs() async throws {
        var options = NodeOptions<Echo>()
        options.clients.allowCommands()
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: PlainEcho(), listen: address(1), tls: lab.files(1),
            members: [1: address(1)], logger: lab.logger
        ) { node in
            _ = try await node.write(Echo.Command(output: []), timeout: patience)
        }
        func configure(_ settings: inout Configuration) {
            (settings.applicationVersion, settings.raisesClusterVersion) = (1, false)
        }
        try await withRaftNode(
            id: 1, directory: lab.data(1), machine: Echo(), listen: address(1), tls: lab.files(1),
            members: [1: address(1)], options: options, configure: configure, logger: lab.logger
        ) { node in
            try await withClusterClient(Echo.self, endpoints: [address(1)], tls: lab.files(9)) { client in
                let output: [UInt8] = [0xFE, 0x52, 0x41, 0xFE, 1, 0, 0, 7]
                for version: UInt32 in [0, 1] {
                    if version == 1 { try await node.membership.raiseProgramVersion(to: 1) }
                    let reply = try await client.write(.init(output: output), timeout: patience)
                    #expect(reply == output && node.status.applicationVersion == version)
                }
            }
        }
    }

    @Test("A host with many processors serves its clients while the thread of Raft is busy")
    func clientLoops() async throws {
        var settings = try ProcessSettings(
            host: 1, directory: lab.data(1), listen: address(1), tls: lab.files(1), hosts: [1: address(1)],
            HostOptions(), { _ in })
        settings.threads = HostThreads(processorCount: 8)
        var rules = ClientRules<Group>()
        rules.allowActors()
        try await withHost(
            ApplicationEngine<Group>.self, settings, HostOptions().configuration, rules, lab.logger, { _ in Group() },
            { host in
                try await host.create("a", on: [1], timeout: patience)
                let node = try host.group("a")
                try await eventually("a leader", limit: patience) { (try? await node.barrier()) != nil }
                let connection = try await connect()
                func call(_ method: RaftTransport.Method, _ request: [UInt8]) async throws -> BatchResponse {
                    let request = InGroupRequest(group: "a", method: UInt32(method.id), request: request).encoded()
                    return try BatchResponse(
                        decoding: await connection.call(ClientMethods.callGroup, request, timeout: patience))
                }
                let marks = try await batch([bytes(to: "x"), bytes(to: "x")], host.group("a"))
                #expect(ends(try await call(ClientMethods.proposeBatch, marks.encoded())) == ["done", "done"])
                let query = AskBatchRequest(
                    names: ["tally/marks"],
                    queries: [try CodedValue.message(ActorQuestion<Tallies, Marks>(Marks(), of: "x"))],
                    consistency: .local)
                // The pool's next wake-up may be queued on the thread that is held, so one attempt can be unlucky.
                try await eventually("an answer while the thread is held", limit: patience) {
                    let (release, isHeld) = (DispatchSemaphore(value: 0), Locked(true))
                    await withCheckedContinuation { held in
                        node.loop.post(
                            Block {
                                held.resume()
                                _ = release.wait(timeout: .now() + 20)
                                isHeld.withLock { $0 = false }
                            })
                    }
                    defer { release.signal() }
                    let answer = try? await call(ClientMethods.askBatch, query.encoded())
                    return isHeld.withLock { $0 } && answer.map(ends) == ["done"]
                }
                await connection.close()
            })
    }

    // MARK: From a client

    private func client(_ spy: Spy, nodeCount: UInt64) -> ClusterClient<Group> {
        var options = RaftClientOptions()
        (options.timeout, options.usesSessions, options.connectTimeout) = (patience, true, patience)
        return ClusterClient { [options] in
            CallRouter(
                endpoints: (1...nodeCount).map(address), connector: spy, options: options, clock: SystemClock(),
                random: { .random(in: 0..<1) })
        }
    }

    /// Each caller has an actor of its own, so it knows every reply and answer in advance.
    private static func load(
        until isOver: @autoclosure @escaping @Sendable () -> Bool,
        _ actor: @escaping @Sendable (String) -> ActorReference<Tallies, Tally>
    ) async throws {
        try await withThrowingDiscardingTaskGroup { tasks in
            for caller in 1...80 {
                tasks.addTask {
                    let tally = actor("caller-\(caller)")
                    var count = 0
                    repeat {
                        count += 1
                        let receipt = try await tally.send(Mark(), timeout: .seconds(200))
                        let answer = try await tally.query(Marks(), timeout: .seconds(200))
                        #expect(receipt.count == count && answer == count)
                    } while !isOver() || count < 3
                }
            }
        }
    }

    @Test("Through lost answers and elections, each message counts once and each query sees it")
    func elections() async throws {
        let (spy, nodes) = (try Spy(lab.files(9)), Locked<[NodeID: RaftNode<Group>]>([:]))
        @Sendable func start(_ id: UInt64) -> Task<Void, any Error> {
            Task {
                try await node(id, of: 3) { node in
                    nodes.withLock { $0[node.status.id] = node }
                    try await Task.sleep(for: .seconds(1000))
                }
            }
        }
        var running = (1...3).map(start)
        let (client, isOver) = (client(spy, nodeCount: 3), Locked(false))
        @Sendable func hasEnded() -> Bool { isOver.withLock { $0 } }
        async let load: Void = Self.load(until: hasEnded()) { client.actor(Tally.self, $0) }
        func batches() async throws {
            let before = spy.batchCount
            try await eventually("batches are sent", limit: patience) {
                spy.batchCount > before + 8
            }
        }
        for round in 1...4 {
            spy.state.withLock { $0.losesAnswers = round > 2 }
            try await batches()
            guard let leader = nodes.withLock({ $0.values.first { $0.status.role == .leader } }) else { continue }
            if round.isMultiple(of: 2) {
                try? await leader.leadership.transfer()
            } else {
                let id = leader.status.id.rawValue
                running[Int(id) - 1].cancel()
                _ = await running[Int(id) - 1].result
                running[Int(id) - 1] = start(id)
            }
        }
        try await batches()
        isOver.withLock { $0 = true }
        try await load
        await client.close()
        for node in running { node.cancel() }
        for node in running { _ = await node.result }
    }

    @Test("The programs on hosts call their own host and others in batches, while the leadership moves")
    func hosts() async throws {
        @Sendable func run(beside running: [ActorHost<Tallies>]) async throws {
            guard running.count == 3 else {
                let id = NodeID(UInt64(running.count + 1))
                return try await withActorHost(
                    Tallies.self, id: id, directory: lab.data(id), listen: address(id.rawValue), tls: lab.files(id),
                    hosts: [1: address(1), 2: address(2), 3: address(3)], bootstrap: true, logger: lab.logger
                ) { try await run(beside: running + [$0]) }
            }
            for host in running { try await host.untilReady(within: patience) }
            let isOver = Locked(false)
            @Sendable func hasEnded() -> Bool { isOver.withLock { $0 } }
            async let load: Void = Self.load(until: hasEnded()) {
                running[Int($0.utf8.last ?? 0) % 3].actor(Tally.self, $0)
            }
            let replicas = try running.map { try $0.raft.group(#require($0.raft.groupNames.first)) }
            for _ in 1...3 {
                let before = replicas[0].status.lastApplied
                try await eventually("messages are applied", limit: patience) {
                    replicas[0].status.lastApplied > before.advanced(by: 300)
                }
                try? await replicas.first { $0.status.role == .leader }?.leadership.transfer()
            }
            isOver.withLock { $0 = true }
            try await load
        }
        try await run(beside: [])
    }
}
