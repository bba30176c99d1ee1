@testable import Raft

/// Keeps the steps that a node reports.
final class StepLog: NodeTracer {
    private let kept = Locked<[TracedStep]>([])
    private let span = Locked<TraceContext?>(nil)

    var currentSpan: TraceContext? { span.withLock { $0 } }
    func record(_ step: TracedStep, now: Instant) { kept.withLock { $0.append(step) } }

    /// The steps since the last call.
    func take() -> [TracedStep] {
        kept.withLock { kept in
            defer { kept = [] }
            return kept
        }
    }

    /// Calls `body` as a task would that has this span.
    func within(_ span: TraceContext, _ body: () -> Void) {
        self.span.withLock { $0 = span }
        body()
        self.span.withLock { $0 = nil }
    }
}

extension TraceContext {
    /// A sampled span of one trace.
    static func span(_ number: UInt64) -> TraceContext { TraceContext(trace: TraceID(high: 7, low: 7), span: number) }
}
