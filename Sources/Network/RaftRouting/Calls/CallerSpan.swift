internal import Raft

/// A span that the caller has begun, and ends itself. Calls only pass it on to the nodes.
final class CallerSpan: CallSpan {
    let context: TraceContext

    init(_ context: TraceContext) { self.context = context }

    func end(failure: String?) {}
}
