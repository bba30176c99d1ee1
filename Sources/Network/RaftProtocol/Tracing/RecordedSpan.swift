package import Raft

/// A span that has ended: a call as its client or its server saw it, or a step of a node.
package struct RecordedSpan: Hashable, Sendable {
    /// The raw values are those of OpenTelemetry.
    package enum Kind: UInt8, Sendable {
        case step = 1
        case server = 2
        case client = 3
    }
    package var kind: Kind
    package var name: String
    package var trace: TraceID
    package var id: UInt64
    /// The span that caused this one; 0 for the first one of a trace.
    package var parent: UInt64
    /// On the clock of the recorder.
    package var began: Duration
    package var ended: Duration
    /// The other node that took part in a step, its entry, and how many entries were handled together.
    package var peer: NodeID?
    package var entry: LogIndex?
    package var entryCount = 0
    /// Another traced call whose entry was handled together with this one.
    package var sharedWith: TraceContext?
    /// Why the call failed; nil if it did not.
    package var failure: String?

    package init(
        kind: Kind, name: String, trace: TraceID, id: UInt64, parent: UInt64, began: Duration, ended: Duration
    ) {
        self.kind = kind
        self.name = name
        self.trace = trace
        self.id = id
        self.parent = parent
        self.began = began
        self.ended = ended
    }

    /// The same span on a clock that shows `offset` more.
    package func moved(by offset: Duration) -> RecordedSpan {
        var span = self
        span.began += offset
        span.ended += offset
        return span
    }
}
