internal import DequeModule
internal import Raft

/// Stands between a node and its tracer, and remembers the spans of the last traced entries that the node has applied.
///
/// Messages and effects name the entry that has caused them, so their traces continue without any replicated state.
final class EntryTraces: NodeTracer {
    private struct Recent {
        var spans: [LogIndex: TraceContext] = [:]
        var order: Deque<LogIndex> = []
    }

    static let maximumCount = 1024

    private let base: any NodeTracer
    private let recent = Locked(Recent())

    init(_ base: any NodeTracer) { self.base = base }

    /// Nil if the entry was not traced, or is forgotten.
    func span(of entry: LogIndex) -> TraceContext? { recent.withLock { $0.spans[entry] } }

    func record(_ step: TracedStep, now: Instant) {
        base.record(step, now: now)
        guard step.name == .apply, let entry = step.entry else { return }
        recent.withLock { recent in
            if recent.order.count == Self.maximumCount { recent.spans[recent.order.removeFirst()] = nil }
            recent.order.append(entry)
            recent.spans[entry] = step.parent
        }
    }

    var currentSpan: TraceContext? { base.currentSpan }

    func beginSpan(_ name: String, under parent: TraceContext, on node: NodeID) -> (any CallSpan)? {
        base.beginSpan(name, under: parent, on: node)
    }

    func withCurrentSpan(_ span: TraceContext, _ body: @Sendable () async throws -> Void) async throws {
        try await base.withCurrentSpan(span, body)
    }
}
