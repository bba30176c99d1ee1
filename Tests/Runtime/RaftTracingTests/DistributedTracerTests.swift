import InMemoryTracing
import Raft
import RaftTracing
import TestSupport
import Testing
import Tracing

@Suite("Traces in swift-distributed-tracing", .live, .timeLimit(.minutes(20)))
struct DistributedTracerTests {
    private let backend = StandardTracer()

    /// Adds up its commands.
    private struct Tally: InMemoryStateMachine {
        private(set) var total = 0
        mutating func apply(_ command: Add, at id: LogID) -> Int {
            total += 1
            return total
        }
    }
    private struct Add: ReplicatedCommand {
        func encode(into bytes: inout [UInt8]) { bytes.append(1) }
        init() {}
        init(decoding bytes: ArraySlice<UInt8>) {}
    }

    @Test("The steps of a command are children of the span that proposed it, without a word in the call")
    func node() async throws {
        let network = LocalNetwork()
        let loops = NodeLoops.threads()
        var configuration = Configuration(id: 1)
        configuration.tracer = DistributedTracer(backend)
        let node = try RaftNode(
            configuration: configuration, machine: Tally(), store: MemoryLogStore(),
            transport: network.transport(for: 1, on: loops.loop), loops: loops,
            bootstrap: ClusterConfiguration(voters: [.init(id: 1, address: "local:1")]), snapshots: nil,
            peers: MemoryPeerMemory())
        try await node.start()
        _ = try await node.untilLeader(within: .seconds(30))
        _ = try await node.propose(Add())
        #expect(backend.memory.finishedSpans.isEmpty, "nobody traces this one")
        try await backend.withSpan("order") { _ in _ = try await node.propose(Add()) }
        await node.stop()

        let spans = backend.memory.finishedSpans
        let order = try #require(spans.first { $0.operationName == "order" })
        let steps = spans.filter { $0.operationName != "order" }
        #expect(Set(steps.map(\.operationName)) == ["raft.queue", "raft.write", "raft.commit", "raft.apply"])
        #expect(steps.allSatisfy { $0.parentSpanID == order.spanID && $0.traceID == order.traceID })
        #expect(steps.allSatisfy { $0.attributes.get("raft.node") == "1" && $0.attributes.get("raft.entry") != nil })
    }

    @Test("A step has the time of the node's clock on the wall clock, and links to the command that shares its write")
    func step() throws {
        let tracer = DistributedTracer(backend, wallClock: { 5_000_000_000 })
        let traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
        let parent = try #require(TraceContext(traceparent: traceparent, tracestate: "test=1"))
        var step = TracedStep(
            name: .replicate, parent: parent, node: 1, peer: 2, entry: 7, began: .seconds(99), ended: .seconds(100))
        step.sharedWith = parent
        tracer.record(step, now: .seconds(101))
        let span = try #require(backend.memory.finishedSpans.first)
        #expect(span.startInstant.nanosecondsSinceEpoch == 3_000_000_000)
        #expect(span.endInstant.nanosecondsSinceEpoch == 4_000_000_000)
        #expect(span.traceID == "0af7651916cd43dd8448eb211c80319c" && span.parentSpanID == "b7ad6b7169203331")
        #expect(span.links.map { $0.context.inMemorySpanContext?.spanID } == ["b7ad6b7169203331"])
        #expect(span.attributes.get("raft.peer") == "2")
    }

    @Test("A client's call has a span of its own, which ends once, with the reason of a failure")
    func call() throws {
        let tracer = DistributedTracer(backend)
        try backend.withSpan("order") { order in
            let call = try #require(tracer.begin("test/Put"))
            #expect(call.context.traceparent.contains(order.traceID) && call.context.tracestate == "test=1")
            call.end(failure: "not now")
            call.end(failure: nil)
        }
        let span = try #require(backend.memory.finishedSpans.first)
        #expect(span.operationName == "test/Put" && span.kind == .client && span.status?.message == "not now")
        #expect(backend.memory.finishedSpans.count == 2)
    }

    @Test("What the backend does not sample, clients and nodes do not trace")
    func notSampled() {
        var backend = backend
        backend.flags = "00"
        let tracer = DistributedTracer(backend)
        #expect(tracer.begin("test/Put") == nil)
        backend.withSpan("order") { _ in #expect(tracer.currentSpan == nil) }
        #expect(DistributedTracer(StandardTracer()).currentSpan == nil, "no span, no trace")
    }
}
