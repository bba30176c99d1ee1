import Foundation
import Raft
import RaftClient
import RaftTransport
import TestSupport
import Testing

@testable import RaftServer

@Suite("Traces of a server", .live, .timeLimit(.minutes(20)))
struct TracingTests {
    private let lab: ServiceLab

    init() throws { lab = try ServiceLab() }

    private func recorder(_ trace: TraceID) -> SpanRecorder {
        let start = ContinuousClock.now
        return SpanRecorder(seed: 3, trace: trace, now: { ContinuousClock.now - start })
    }

    @Test("A client can ask a node what it did for a put")
    func put() async throws {
        try await lab.withService { service, plain in
            _ = try await plain.put([0], [0])
            let trace = TraceID(high: 1, low: 2)
            let recorder = recorder(trace)
            let client = try lab.client("client", service, tracer: recorder)
            _ = try await client.put([1], [2])
            let sent = try #require(recorder.spans(of: trace).first)
            // The node notes the end of the last step after the answer.
            var spans: [RecordedSpan] = []
            while !spans.contains(where: { $0.name == TracedStep.Name.apply.rawValue }) || spans.count < 5 {
                let answer = try await client.spans(
                    of: trace, at: client.endpoints[0], now: recorder.now, timeout: .seconds(30))
                #expect(answer.node == 1)
                spans = answer.spans
            }
            let call = try #require(spans.first { $0.kind == .server })
            #expect(call.name == ClientMethods.put.name && call.parent == sent.id)
            let steps = spans.filter { $0.kind == .step }
            #expect(steps.allSatisfy { $0.parent == call.id && $0.entry != nil && $0.ended >= $0.began })
            #expect(Set(steps.map(\.name)) == ["raft.queue", "raft.write", "raft.commit", "raft.apply"])
            let none = try await client.spans(
                of: TraceID(high: 9, low: 9), at: client.endpoints[0], now: recorder.now, timeout: .seconds(30))
            #expect(none.spans.isEmpty)
            await client.close()
        }
    }

    /// The spans in a file, by name.
    private func read(_ path: String) throws -> [String: [String: Any]] {
        var spans: [String: [String: Any]] = [:]
        for line in try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n") {
            let data = try #require(try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any])
            for resource in data["resourceSpans"] as? [[String: Any]] ?? [] {
                for scope in resource["scopeSpans"] as? [[String: Any]] ?? [] {
                    for span in scope["spans"] as? [[String: Any]] ?? [] { spans[span["name"] as? String ?? ""] = span }
                }
            }
        }
        return spans
    }

    @Test("With a file for traces, a node traces a call by itself and writes all of it")
    func file() async throws {
        var configuration = try lab.configuration()
        let path = lab.directory.file("traces.jsonl")
        configuration.traces = path
        try await lab.withService(configuration) { service, client in
            // The node would trace the call that it refuses, and not the next one.
            while service.status.role != .leader { try await Task.sleep(for: .milliseconds(5)) }
            _ = try await client.put([1], [2])
        }
        let spans = try read(path)
        let call = try #require(spans[ClientMethods.put.name])
        #expect(call["parentSpanId"] == nil && call["kind"] as? Int == 2)
        for name in ["raft.queue", "raft.write", "raft.commit", "raft.apply"] {
            let step = try #require(spans[name], "\(name)")
            #expect(step["parentSpanId"] as? String == call["spanId"] as? String)
            #expect(step["traceId"] as? String == call["traceId"] as? String)
        }
        configuration.traces = lab.directory.file("none/traces.jsonl")
        let error = await #expect(throws: RaftError.self) {
            _ = try await NodeService.start(configuration, logger: lab.logger)
        }
        #expect(error?.message.contains("cannot write traces to") == true)
    }

    @Test("The file begins anew at its limit, and one earlier part is kept")
    func limit() async throws {
        let path = lab.directory.file("traces.jsonl")
        let file = try TraceFile(path, cluster: "test", node: 1, maximumBytes: 2000, logger: lab.logger)
        for number in 0..<200 as Range<UInt64> {
            file.add(
                RecordedSpan(
                    kind: .step, name: "span \(number)", trace: TraceID(high: 1, low: 1), id: number + 1, parent: 0,
                    began: .zero, ended: .zero))
            if number % 4 == 0 { try await Task.sleep(for: .milliseconds(1)) }
        }
        await file.close()
        let (newest, earlier) = (try read(path), try read(path + ".1"))
        #expect(newest["span 199"] != nil && !earlier.isEmpty && Set(newest.keys).isDisjoint(with: earlier.keys))
    }

    @Test("A file that was moved away is continued under its old name when it is opened again")
    func reopened() async throws {
        let path = lab.directory.file("traces.jsonl")
        let file = try TraceFile(path, cluster: "test", node: 1, maximumBytes: 1 << 20, logger: lab.logger)
        try FileManager.default.moveItem(atPath: path, toPath: path + ".old")
        file.reopen()
        while !FileManager.default.fileExists(atPath: path) { try await Task.sleep(for: .milliseconds(1)) }
        file.add(
            RecordedSpan(
                kind: .step, name: "later", trace: TraceID(high: 1, low: 1), id: 1, parent: 0, began: .zero,
                ended: .zero))
        await file.close()
        #expect(try read(path)["later"] != nil)
    }

    @Test("A line has the form of OpenTelemetry, whatever the texts contain")
    func line() {
        var span = RecordedSpan(
            kind: .step, name: "raft.replicate", trace: TraceID(high: 1, low: 2), id: 3, parent: 4, began: .seconds(1),
            ended: .milliseconds(1250))
        (span.peer, span.entry, span.entryCount) = (2, 77, 5)
        span.sharedWith = TraceContext(trace: TraceID(high: 5, low: 6), span: 7)
        span.failure = "no \"quorum\"\n"
        let line = TraceLines(cluster: "prod", node: 9).line([span], clockOffset: .seconds(1_700_000_000))
        let expected = """
            {"resourceSpans":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"raft"}},\
            {"key":"service.namespace","value":{"stringValue":"prod"}},\
            {"key":"service.instance.id","value":{"stringValue":"9"}}]},\
            "scopeSpans":[{"scope":{"name":"swift-raft"},"spans":[{"traceId":"00000000000000010000000000000002",\
            "spanId":"0000000000000003","name":"raft.replicate","kind":1,"startTimeUnixNano":"1700000001000000000",\
            "endTimeUnixNano":"1700000001250000000","parentSpanId":"0000000000000004",\
            "attributes":[{"key":"raft.peer","value":{"intValue":"2"}},{"key":"raft.entry","value":{"intValue":"77"}},\
            {"key":"raft.entry_count","value":{"intValue":"5"}}],\
            "links":[{"traceId":"00000000000000050000000000000006","spanId":"0000000000000007"}],\
            "status":{"code":2,"message":"no \\"quorum\\"\\n"}}]}]}]}

            """
        #expect(line == expected)
    }
}
