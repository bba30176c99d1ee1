import InMemoryTracing
import Tracing

/// Keeps spans in memory, and propagates them as W3C Trace Context, like the backends that programs use.
struct StandardTracer: Tracer {
    let memory = InMemoryTracer(idGenerator: Self.ids())
    var flags = "01"

    /// Ids in the form of the standard.
    private static func ids() -> InMemoryTracer.IDGenerator {
        let count = InMemoryTracer.IDGenerator.incrementing
        @Sendable func digits(_ id: String, _ length: Int) -> String {
            let number = String(id.drop { !$0.isNumber })
            return String(repeating: "0", count: length - number.count) + number
        }
        return .init(nextTraceID: { digits(count.nextTraceID(), 32) }, nextSpanID: { digits(count.nextSpanID(), 16) })
    }

    func startSpan<Instant: TracerInstant>(
        _ operationName: String, context: @autoclosure () -> ServiceContext, ofKind kind: SpanKind,
        at instant: @autoclosure () -> Instant, function: String, file fileID: String, line: UInt
    ) -> InMemorySpan {
        memory.startSpan(
            operationName, context: context(), ofKind: kind, at: instant(), function: function, file: fileID, line: line
        )
    }

    func inject<Carrier, Inject: Injector>(
        _ context: ServiceContext, into carrier: inout Carrier, using injector: Inject
    ) where Inject.Carrier == Carrier {
        guard let span = context.inMemorySpanContext else { return }
        injector.inject("00-\(span.traceID)-\(span.spanID)-\(flags)", forKey: "traceparent", into: &carrier)
        injector.inject("test=1", forKey: "tracestate", into: &carrier)
    }

    func extract<Carrier, Extract: Extractor>(
        _ carrier: Carrier, into context: inout ServiceContext, using extractor: Extract
    ) where Extract.Carrier == Carrier {
        guard let parts = extractor.extract(key: "traceparent", from: carrier)?.split(separator: "-"),
            extractor.extract(key: "tracestate", from: carrier) == "test=1"
        else { return }
        context.inMemorySpanContext = InMemorySpanContext(
            traceID: String(parts[1]), spanID: String(parts[2]), parentSpanID: nil)
    }

    func forceFlush() {}
}
