import InMemoryTracing
import RaftCommandLine
import RaftTracing
import TestSupport
import Testing
import Tracing

@testable import RaftActors
@testable import RaftApplication
@testable import RaftNodes
@testable import RaftProcess

private struct Runner: ReplicatedActor {
    static let kind = "runner"
    static let messages: [any ActorMessage<Self>.Type] = [Start.self, Pass.self, Passed.self]
    static let queries: [any ActorQuery<Self>.Type] = [Laps.self]
    typealias Effect = String
}

private struct Start: ActorMessage {
    static let name = "start"
    var next: String

    func apply(to _: inout Runner, in context: inout Runner.Context) {
        context.send(Pass(), to: next, reply: Passed.self)
    }
}

private struct Pass: ActorMessage {
    static let name = "pass"
    func apply(to _: inout Runner) -> Bool { true }
}

private struct Passed: ActorReply {
    static let name = "passed"
    init(_ request: Pass, reply: Bool) {}
    func apply(to _: inout Runner, in context: inout Runner.Context) { context.request("cheer") }
}

private struct Laps: ActorQuery {
    static let name = "laps"
    func answer(from _: Runner) -> Int { 1 }
}

private enum Race: ActorService {
    static let actors: [any ReplicatedActor.Type] = [Runner.self]
    static let groupCount = 2
    static let replicaCount = 2
    static func allows(_ call: ActorCall) -> Bool { call.id != "banned" }
}

@Suite("Traces and metrics of actors", .live, .timeLimit(.minutes(20)))
struct ObservedActorsTests {
    /// The client connects in a task on the common pool, where it waits behind all other tests.
    private static let patience = Duration.seconds(900)
    private let backend = StandardTracer()
    private let foreign = TraceContext(trace: TraceID(high: 7, low: 7), span: 7, state: "test=1")

    private func withHost(
        _ id: Int, _ layout: DevLayout, traces: Bool, _ body: @escaping @Sendable (ActorHost<Race>) async throws -> Void
    ) async throws {
        let folder = layout.directory + "/certificates"
        let tls = TLSFiles(
            certificate: "\(folder)/node-\(id).pem", key: "\(folder)/node-\(id)-key.pem", ca: "\(folder)/ca.pem")
        var logger = Logger(label: "test")
        logger.logLevel = .critical
        try await withActorHost(
            Race.self, id: NodeID(UInt64(id)), directory: layout.data(id), listen: layout.addresses[id - 1], tls: tls,
            hosts: [1: layout.addresses[0], 2: layout.addresses[1]], bootstrap: true,
            configure: { $0.tracer = traces ? DistributedTracer(backend) : nil }, logger: logger,
            { host in
                host.onEffect(of: Runner.self) { _, id, _, _ in _ = try await host.actor(Runner.self, id).query(Laps())
                }
                try await body(host)
            })
    }

    private func withClient(
        hostsTrace: Bool, _ body: @escaping @Sendable (ActorClient<Race>) async throws -> Void
    ) async throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let ip = "127.25.\(Int.random(in: 0...255)).\(Int.random(in: 1...254))"
        let layout = try DevLayout.make(directory.path, addresses: ["\(ip):25001", "\(ip):25002"])
        try await withHost(1, layout, traces: hostsTrace) { _ in
            try await withHost(2, layout, traces: hostsTrace) { host in
                try await host.untilReady(within: Self.patience)
                var options = RaftClientOptions()
                options.timeout = Self.patience
                options.tracer = DistributedTracer(backend)
                try await withActorClient(Race.self, context: layout.contextFile, options: options, body)
            }
        }
    }

    /// For each finished span, the names from its root down to it.
    private var paths: Set<String> {
        let spans = Dictionary(uniqueKeysWithValues: backend.memory.finishedSpans.map { ($0.spanID, $0) })
        return Set(
            spans.values.map { span in
                sequence(first: span) { $0.parentSpanID.flatMap { spans[$0] } }.map(\.operationName).reversed()
                    .joined(separator: " > ")
            })
    }

    @Test(
        "One trace covers a call, its entry, a message to another group, the reply, an effect and its call",
        .loopbackRange)
    func wholeTrace() async throws {
        let own = Race.groupIndex(of: Runner.kind, "ann")
        let next = try #require((0...99).map { "\($0)" }.first { Race.groupIndex(of: Runner.kind, $0) != own })
        let call = "race > runner/start > runner/start"
        let wanted = [
            "\(call) > raft.replicate", "\(call) > raft.apply", "\(call) > runner/pass > raft.apply",
            "\(call) > runner/pass > runner/passed > runner effect > runner/laps > runner/laps",
        ]
        try await withClient(hostsTrace: true) { client in
            // A change of leader may end a trace, so it tries again.
            try await eventually("all spans", limit: Self.patience) {
                try await backend.withSpan("race") { _ in
                    try await client.actor(Runner.self, "ann").send(Start(next: next))
                }
                let applying = backend.memory.finishedSpans.filter { $0.operationName == "raft.apply" }
                let onBothHosts = Dictionary(grouping: applying, by: \.parentSpanID).values.filter { $0.count == 2 }
                return paths.isSuperset(of: wanted) && !onBothHosts.isEmpty
            }

            let banned = client.actor(Runner.self, "banned")
            await #expect(throws: RaftClientError.self) { try await banned.send(Pass()) }
            let spans = backend.memory.finishedSpans.filter { $0.kind == .server }
            #expect(spans.contains { $0.operationName == "runner/pass" && $0.status?.code == .error })
        }
    }

    @Test("Hosts without a tracer serve traced calls", .loopbackRange)
    func untracedHosts() async throws {
        try await withClient(hostsTrace: false) { client in
            try await client.actor(Runner.self, "ann").send(Pass())
            let laps = try await client.actor(Runner.self, "ann").query(Laps())
            #expect(laps == 1)
        }
        #expect(paths == ["runner/pass", "runner/laps"])
    }

    @Test("A replica remembers only the spans of its last entries")
    func boundedMemory() {
        let traces = EntryTraces(DistributedTracer(NoOpTracer()))
        for index in 1...UInt64(EntryTraces.maximumCount + 1) {
            let step = TracedStep(
                name: .apply, parent: foreign, node: 1, entry: LogIndex(index), began: .zero, ended: .zero)
            traces.record(step, now: .zero)
        }
        #expect(traces.span(of: 1) == nil)
        #expect(traces.span(of: 2) == foreign)
    }

    @Test("Each call counts once, under a declared name, unless it is sent on to the leader")
    func metrics() throws {
        let metrics = PrometheusMetrics()
        let list = ActorCallList(of: Race.self)
        let settings = Configuration(id: 1)
        #expect(CallMonitor(list, backend: nil, settings: settings, clock: ManualLoop()) == nil)
        let monitor = try #require(CallMonitor(list, backend: metrics, settings: settings, clock: ManualLoop()))
        var pass: [UInt8] = []
        try ActorGroup<Race>.Command(Pass(), to: "ann").encode(into: &pass)
        let madeUp = pass.replacing(Array("pass".utf8), with: Array("fake".utf8))
        var conflict: [UInt8] = []
        ActorGroup<Race>.Output(refusing: "the key is taken").encode(into: &conflict)

        let commands = ObservedCall(by: monitor, method: ClientMethods.proposeBatch, trace: nil)
        commands.begin { list in [pass, pass, pass, madeUp].map { list.position(ofCommand: $0[...]) } }
        commands.end(0, with: .success([]))
        commands.end(0, with: .success([]))
        commands.end(1, with: .failure(RPCStatus(RaftError(.notLeader, "ask host 2"))))
        commands.end(2, with: .success(conflict[...]))
        commands.end(3, with: .failure(RPCStatus(refusing: "no such message")))
        let queries = ObservedCall(by: monitor, method: ClientMethods.askBatch, trace: nil)
        queries.begin { list in ["runner/laps", "runner/fake"].map { list.position(ofQuery: $0) } }
        queries.fail(RPCStatus(.unavailable, "no quorum"))

        let lines = metrics.text.split(separator: "\n").filter { !$0.hasSuffix(" 0") }
        let expected: [Substring] = [
            #"raft_actor_calls_total{kind="(unknown)",name="(unknown)",status="invalidArgument",type="message"} 1"#,
            #"raft_actor_calls_total{kind="(unknown)",name="(unknown)",status="unavailable",type="query"} 1"#,
            #"raft_actor_calls_total{kind="runner",name="laps",status="unavailable",type="query"} 1"#,
            #"raft_actor_calls_total{kind="runner",name="pass",status="invalidArgument",type="message"} 1"#,
            #"raft_actor_calls_total{kind="runner",name="pass",status="ok",type="message"} 1"#,
        ]
        #expect(lines.filter { $0.hasPrefix("raft_actor_calls_total") } == expected)
        #expect(lines.contains(#"raft_actor_call_seconds_count{kind="runner",name="pass",type="message"} 2"#))
    }
}
