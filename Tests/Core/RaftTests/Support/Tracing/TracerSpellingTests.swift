import Raft
import Testing

private protocol QuietTracer: NodeTracer {}

extension QuietTracer {
    var currentSpan: TraceContext? { nil }
    func record(_ step: TracedStep, now: Instant) {}
}

private let currentName = TaskLocal(wrappedValue: "none")

private final class Nonsending: QuietTracer {
    func withCurrentSpan(
        _ span: TraceContext, _ body: nonisolated(nonsending) @Sendable () async throws -> Void
    ) async throws {
        try await currentName.withValue("nonsending") { try await body() }
    }
}

/// This is what a closure type without an attribute means in a package with default settings.
private final class Concurrent: QuietTracer {
    @concurrent func withCurrentSpan(
        _ span: TraceContext, _ body: @concurrent @Sendable () async throws -> Void
    ) async throws {
        try await currentName.withValue("concurrent") { try await body() }
    }
}

private final class Plain: QuietTracer {}

@Suite("A program's own tracer")
struct TracerSpellingTests {
    @Test("Its method runs an effect once, whichever isolation it gives the closure")
    func spellings() async throws {
        let span = TraceContext(trace: TraceID(high: 1, low: 1), span: 1)
        let names = Locked<[String]>([])
        for tracer in [Nonsending(), Concurrent(), Plain()] as [any NodeTracer] {
            try await tracer.withCurrentSpan(span) { names.withLock { $0.append(currentName.get()) } }
        }
        #expect(names.withLock { $0 } == ["nonsending", "concurrent", "none"])
    }
}
