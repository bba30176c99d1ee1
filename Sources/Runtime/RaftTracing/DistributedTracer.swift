public import Raft
public import Tracing

/// Passes the traces of nodes and clients on to swift-distributed-tracing, and so to the backend that the program has
/// chosen. The backend must propagate W3C Trace Context, which is how traces travel between nodes and clients.
///
/// ```swift
/// let tracer = DistributedTracer()
/// configuration.tracer = tracer  // a node: everything that it does for a command of a traced task
/// options.tracer = tracer  // a client: a span for each call
/// ```
///
/// A node creates the spans in `TracedStep.Name`, as children of the span that proposed the command. Commands that are
/// written together share a write, but each has its own span for it. These spans link to the first command among them.
public final class DistributedTracer: NodeTracer, CallTracer {
    private let tracer: any Tracer
    private let wallClock: @Sendable () -> UInt64

    /// - Parameters:
    ///   - tracer: Creates the spans. The default is the one that the program has chosen.
    ///   - wallClock: Returns the time in nanoseconds since 1970-01-01 UTC.
    public init(
        _ tracer: any Tracer = InstrumentationSystem.tracer,
        wallClock: @escaping @Sendable () -> UInt64 = { DefaultTracerClock.now.nanosecondsSinceEpoch }
    ) {
        self.tracer = tracer
        self.wallClock = wallClock
    }

    // MARK: Nodes

    public var currentSpan: TraceContext? { ServiceContext.current.flatMap { sampled($0) } }

    public func record(_ step: TracedStep, now: Instant) {
        let wallClock = wallClock()
        func time(_ instant: Instant) -> DefaultTracerClock.Timestamp {
            let age = (now - instant).components
            let nanoseconds = age.seconds * 1_000_000_000 + age.attoseconds / 1_000_000_000
            return .init(nanosecondsSinceEpoch: wallClock - min(UInt64(clamping: nanoseconds), wallClock))
        }
        let span = tracer.startSpan(step.name.rawValue, context: context(of: step.parent), at: time(step.began))
        span.updateAttributes { attributes in
            attributes["raft.node"] = "\(step.node)"
            if let peer = step.peer { attributes["raft.peer"] = "\(peer)" }
            if let entry = step.entry {
                attributes["raft.entry"] = Int(clamping: entry.rawValue)
                attributes["raft.entry_count"] = step.entryCount
            }
        }
        if let other = step.sharedWith { span.addLink(SpanLink(context: context(of: other), attributes: [:])) }
        span.end(at: time(step.ended))
    }

    public func beginSpan(_ name: String, under parent: TraceContext, on node: NodeID) -> (any CallSpan)? {
        let span = tracer.startSpan(name, context: context(of: parent), ofKind: .server, at: time)
        span.attributes["raft.node"] = "\(node)"
        return open(span)
    }

    public func withCurrentSpan(_ span: TraceContext, _ body: @Sendable () async throws -> Void) async throws {
        try await ServiceContext.$current.withValue(context(of: span)) { try await body() }
    }

    public var callTracer: (any CallTracer)? { self }

    // MARK: Clients

    public func begin(_ method: String) -> (any CallSpan)? {
        open(tracer.startSpan(method, ofKind: .client, at: time))
    }

    /// Nil if the span is not sampled.
    private func open(_ span: any Tracing.Span) -> (any CallSpan)? {
        guard let context = sampled(span.context) else {
            span.end(at: time)
            return nil
        }
        return OpenSpan(span, context) { [self] in time }
    }

    private var time: DefaultTracerClock.Timestamp { .init(nanosecondsSinceEpoch: wallClock()) }

    // MARK: Contexts

    private struct Headers: Injector, Extractor {
        func inject(_ value: String, forKey key: String, into carrier: inout [String: String]) {
            carrier[key.lowercased()] = value
        }
        func extract(key: String, from carrier: [String: String]) -> String? { carrier[key.lowercased()] }
    }

    private func sampled(_ context: ServiceContext) -> TraceContext? {
        var headers: [String: String] = [:]
        tracer.inject(context, into: &headers, using: Headers())
        guard let traceparent = headers["traceparent"],
            let span = TraceContext(traceparent: traceparent, tracestate: headers["tracestate"] ?? ""), span.isSampled
        else { return nil }
        return span
    }

    private func context(of span: TraceContext) -> ServiceContext {
        var headers = ["traceparent": span.traceparent]
        if !span.tracestate.isEmpty { headers["tracestate"] = span.tracestate }
        var context = ServiceContext.topLevel
        tracer.extract(headers, into: &context, using: Headers())
        return context
    }
}

/// The span of a call in progress.
private final class OpenSpan: CallSpan {
    let context: TraceContext
    /// Nil once it has ended. Ending a span twice is an error for some backends.
    private let span: Locked<(any Tracing.Span)?>
    private let now: @Sendable () -> DefaultTracerClock.Timestamp

    init(
        _ span: any Tracing.Span, _ context: TraceContext, now: @escaping @Sendable () -> DefaultTracerClock.Timestamp
    ) {
        self.span = Locked(span)
        self.context = context
        self.now = now
    }

    func end(failure: String?) {
        guard let span = span.withLock({ $0.take() }) else { return }
        if let failure { span.setStatus(SpanStatus(code: .error, message: failure)) }
        span.end(at: now())
    }
}
