package import Raft

/// A span that the caller has begun, and ends itself. Calls only pass it on to the nodes.
package final class CallerSpan: CallSpan, CallTracer {
    package let context: TraceContext

    package init(_ context: TraceContext) { self.context = context }

    package func begin(_ method: String) -> (any CallSpan)? { context.isSampled ? self : nil }
    package func end(failure: String?) {}
}
