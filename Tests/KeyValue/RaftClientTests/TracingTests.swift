import Raft
import RaftTransport
import TestSupport
import Testing

@testable import RaftClient
@testable import RaftTransport

@Suite("Traced calls of a client", .live, .timeLimit(.minutes(20)))
struct TracingTests {
    /// Traces every call, or none.
    private final class Tracer: CallTracer {
        let recorder = SpanRecorder(seed: 1, trace: TracingTests.trace, now: { .zero })
        let isSampling = Locked(true)
        func begin(_ method: String) -> (any CallSpan)? {
            isSampling.withLock { $0 } ? recorder.begin(method) : nil
        }
        var spans: [RecordedSpan] { recorder.spans(of: TracingTests.trace) }
    }
    static let trace = TraceID(high: 5, low: 6)

    let cluster = FakeCluster()
    private let tracer = Tracer()
    /// The requests that nodes received, without the span, and the spans.
    private let received = Locked<[(request: [UInt8], span: TraceContext?)]>([])

    private func client() -> KeyValueClient {
        var options = RaftClientOptions()
        options.usesSessions = false
        options.tracer = tracer
        return KeyValueClient(
            CallRouter(endpoints: ["a", "b"], connector: cluster, options: options, clock: cluster, random: { 0.5 }))
    }

    private func note(_ request: [UInt8]) {
        let found = TraceField.split(request)
        received.withLock { $0.append((found?.request ?? request, found?.span)) }
    }

    @Test("Every attempt of a call brings the same span, behind everything else that the request says")
    func attempts() async throws {
        cluster.node("a") { [self] _, request, _ throws(RPCStatus) in
            note(request)
            throw .notLeader()
        }
        cluster.node("b") { [self] _, request, _ in
            note(request)
            return KeyValueClientTests.done
        }
        _ = try await client().put([1], [2])
        let span = try #require(tracer.spans.first)
        #expect(tracer.spans.count == 1 && span.name == ClientMethods.put.name && span.failure == nil)
        let received = received.withLock { $0 }
        #expect(received.count == 2 && received.allSatisfy { $0.span?.span == span.id && $0.span?.trace == Self.trace })
        let requests = [false, true].map { PutRequest(key: [1], value: [2], forwards: $0).encoded() }
        #expect(received.allSatisfy { requests.contains($0.request) })
    }

    @Test("A failed call ends its span with the reason, also without a task")
    func failure() async throws {
        for endpoint in ["a", "b"] {
            cluster.node(endpoint) { _, _, _ throws(RPCStatus) in throw RPCStatus(.invalidArgument, "too odd") }
        }
        let client = client()
        await #expect(throws: RaftClientError.self) { _ = try await client.put([1], [2]) }
        let result = await withCheckedContinuation { done in client.put([1], [2]) { done.resume(returning: $0) } }
        #expect(throws: RaftClientError.self) { try result.get() }
        #expect(tracer.spans.count == 2 && tracer.spans.allSatisfy { $0.failure?.contains("too odd") == true })
    }

    @Test("A call that is not sampled sends the same bytes as one of a client without a tracer")
    func notSampled() async throws {
        cluster.node("a") { [self] _, request, _ in
            note(request)
            return KeyValueClientTests.done
        }
        tracer.isSampling.withLock { $0 = false }
        _ = try await client().put([1], [2])
        let received = received.withLock { $0 }
        #expect(received.count == 1 && received[0].span == nil && tracer.spans.isEmpty)
        #expect(received[0].request == PutRequest(key: [1], value: [2], forwards: true).encoded())
    }

    @Test("The spans of a node survive encoding and decoding, with times that are relative to the answer")
    func messages() throws {
        var step = RecordedSpan(
            kind: .step, name: "raft.write", trace: Self.trace, id: .max, parent: 3, began: .milliseconds(-9),
            ended: .milliseconds(-2))
        (step.peer, step.entry, step.entryCount) = (2, 77, 5)
        var call = step
        (call.kind, call.peer, call.entry, call.entryCount, call.failure) = (.server, nil, nil, 0, "not now")
        let response = ReadTraceResponse(node: 3, spans: [step, call])
        #expect(try ReadTraceResponse(decoding: response.encoded(), of: Self.trace) == response)
        let request = ReadTraceRequest(trace: Self.trace)
        #expect(try ReadTraceRequest(decoding: request.encoded()) == request)
        #expect(throws: RPCStatus.self) { try ReadTraceRequest(decoding: [0xFF]) }
    }

    @Test("A node's recorder keeps the newest spans, and traces calls of its own choice only at its interval")
    func recorder() throws {
        let now = Locked(Duration.zero)
        let recorder = SpanRecorder(seed: 1, sampleInterval: .seconds(1), now: { now.withLock { $0 } })
        func isTraced() -> Bool { recorder.begin(ClientMethods.put, for: nil) != nil }
        #expect(isTraced() && !isTraced())
        now.withLock { $0 = .milliseconds(1500) }
        #expect(isTraced() && !isTraced())
        let caller = TraceContext(trace: Self.trace, span: 3)
        for _ in 0..<5000 { recorder.begin(ClientMethods.put, for: caller)?.end(failure: nil) }
        let spans = recorder.spans(of: Self.trace)
        #expect(spans.count == 4096 && spans.allSatisfy { $0.parent == 3 } && Set(spans.map(\.id)).count == 4096)
    }
}
