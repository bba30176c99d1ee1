internal import DequeModule
package import Raft
package import RaftProtocol
package import RaftTransport

/// Records spans in memory, and keeps the newest ones: those of a node, or those of a client.
package final class SpanRecorder: NodeTracer, CallTracer {
    private struct State: Sendable {
        var random: RandomSource
        var spans: Deque<RecordedSpan> = []
        /// When to trace the next call whose caller does not trace it.
        var nextSample: Duration = .zero

        /// An id that is not 0, as the standard demands.
        mutating func id() -> UInt64 { max(random.next(), 1) }
        mutating func trace() -> TraceID { TraceID(high: id(), low: id()) }
    }
    private static let maximumCount = 4096
    private let state: Locked<State>
    /// The clock of all spans. For a node, it is the one of its loops.
    package let now: @Sendable () -> Duration
    private let trace: TraceID?
    private let sampleInterval: Duration?
    private let onEnd: (@Sendable (RecordedSpan) -> Void)?

    /// - Parameters:
    ///   - trace: the trace of all calls of a client; nil if each call begins its own.
    ///   - sampleInterval: how often a server traces a call that its caller does not trace; nil for never.
    ///   - onEnd: receives every span when it ends, on any thread. It must not block.
    package init(
        seed: UInt64, trace: TraceID? = nil, sampleInterval: Duration? = nil, now: @escaping @Sendable () -> Duration,
        onEnd: (@Sendable (RecordedSpan) -> Void)? = nil
    ) {
        state = Locked(State(random: RandomSource(seed: seed)))
        self.trace = trace
        self.sampleInterval = sampleInterval
        self.now = now
        self.onEnd = onEnd
    }

    /// The spans of a trace that are still in memory, in the order in which they ended.
    package func spans(of trace: TraceID) -> [RecordedSpan] {
        state.withLock { state in state.spans.filter { $0.trace == trace } }
    }

    fileprivate func add(_ span: RecordedSpan) {
        state.withLock { state in
            if state.spans.count == Self.maximumCount { state.spans.removeFirst() }
            state.spans.append(span)
        }
        onEnd?(span)
    }

    // MARK: Calls

    package func begin(_ method: String) -> (any CallSpan)? { open(.client, method, trace, parent: 0) }

    /// Begins the span of a call at its server.
    ///
    /// - Parameter caller: the caller's span; nil if the caller does not trace the call.
    package func begin(_ method: Method, for caller: TraceContext?) -> (any CallSpan)? {
        if let caller {
            guard caller.isSampled else { return nil }
            return open(.server, method.name, caller.trace, parent: caller.span, state: caller.tracestate)
        }
        guard let sampleInterval else { return nil }
        let now = now()
        let isDue = state.withLock { state in
            guard now >= state.nextSample else { return false }
            state.nextSample = now + sampleInterval
            return true
        }
        return isDue ? open(.server, method.name, nil, parent: 0) : nil
    }

    private func open(
        _ kind: RecordedSpan.Kind, _ name: String, _ trace: TraceID?, parent: UInt64, state tracestate: String = ""
    ) -> OpenSpan {
        let (trace, id) = state.withLock { state in (trace ?? state.trace(), state.id()) }
        let now = now()
        return OpenSpan(
            RecordedSpan(kind: kind, name: name, trace: trace, id: id, parent: parent, began: now, ended: now),
            TraceContext(trace: trace, span: id, state: tracestate), self)
    }

    // MARK: Steps of a node

    /// Always nil: the calls of a server bring their spans.
    package var currentSpan: TraceContext? { nil }

    package func record(_ step: TracedStep, now: Instant) {
        var span = RecordedSpan(
            kind: .step, name: step.name.rawValue, trace: step.parent.trace, id: state.withLock { $0.id() },
            parent: step.parent.span, began: step.began, ended: step.ended)
        span.peer = step.peer
        span.entry = step.entry
        span.entryCount = step.entry == nil ? 0 : step.entryCount
        span.sharedWith = step.sharedWith
        add(span)
    }
}

/// The span of a call in progress.
private final class OpenSpan: CallSpan {
    let context: TraceContext
    /// Nil once it has ended.
    private let span: Locked<RecordedSpan?>
    private let recorder: SpanRecorder

    init(_ span: RecordedSpan, _ context: TraceContext, _ recorder: SpanRecorder) {
        self.span = Locked(span)
        self.context = context
        self.recorder = recorder
    }

    func end(failure: String?) {
        guard var span = span.withLock({ $0.take() }) else { return }
        span.ended = recorder.now()
        span.failure = failure
        recorder.add(span)
    }
}
