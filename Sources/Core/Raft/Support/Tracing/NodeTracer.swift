/// Receives what a node does for traced commands. Set it as ``Configuration/tracer``.
///
/// `DistributedTracer` in the module RaftTracing passes it on to swift-distributed-tracing.
public protocol NodeTracer: AnyObject, Sendable {
    /// The span of the calling task; nil if there is none, or if its trace is not sampled. The node asks for it when a
    /// command is proposed without ``ProposalOptions/trace``.
    var currentSpan: TraceContext? { get }
    /// Notes a step that has ended. Called on the loop of the node or of its state machine, so it must not block.
    ///
    /// `now` is the current time, on the clock of ``TracedStep/ended``.
    func record(_ step: TracedStep, now: Instant)
    /// Begins the span of a client's call, a message between actors or an attempt of an effect. It must not block.
    ///
    /// - Returns: Nil for no such span. What follows is then a child of `parent`.
    func beginSpan(_ name: String, under parent: TraceContext, on node: NodeID) -> (any CallSpan)?
    /// Runs `body`, which does an effect, with `span` as the span of its task.
    func withCurrentSpan(
        _ span: TraceContext, _ body: nonisolated(nonsending) @Sendable () async throws -> Void
    ) async throws
    // A closure type without `nonisolated(nonsending)` is `@concurrent` in a module that lacks the feature
    // NonisolatedNonsendingByDefault. Such a method does not match the requirement above, and Swift does not warn. It
    // matches this one, which the default of the other calls. `borrowing` only lets Swift accept the overload, and the
    // attribute keeps it from the calls that programs make.
    @_spi(ConcurrentSpelling)
    func withCurrentSpan(
        _ span: borrowing TraceContext, _ body: @concurrent @Sendable () async throws -> Void
    ) async throws
    /// Traces the calls that the program on a host makes to its groups.
    var callTracer: (any CallTracer)? { get }
}

extension NodeTracer {
    /// Begins no span.
    public func beginSpan(_ name: String, under parent: TraceContext, on node: NodeID) -> (any CallSpan)? { nil }

    /// Calls the tracer's method of this name whose closure is `@concurrent`. Without one, it only runs `body`.
    public func withCurrentSpan(
        _ span: TraceContext, _ body: nonisolated(nonsending) @Sendable () async throws -> Void
    ) async throws {
        try await withCurrentSpan(span) { @concurrent in try await body() }
    }

    /// Only runs `body`.
    @_disfavoredOverload
    public func withCurrentSpan(
        _ span: borrowing TraceContext, _ body: @concurrent @Sendable () async throws -> Void
    ) async throws {
        try await body()
    }

    /// None.
    public var callTracer: (any CallTracer)? { nil }
}

/// Something that a node did for one traced command, with its time.
public struct TracedStep: Hashable, Sendable {
    /// What the node did.
    public struct Name: RawRepresentable, Hashable, Sendable {
        public let rawValue: String
        public init(rawValue: String) { self.rawValue = rawValue }

        /// The command waited until the leader took it into its log.
        public static let queue = Name(rawValue: "raft.queue")
        /// A member that does not lead forwarded the command to the leader, and received the result.
        public static let forward = Name(rawValue: "raft.forward")
        /// The node wrote the entry to its disk and synced it, after any earlier writes.
        public static let write = Name(rawValue: "raft.write")
        /// The leader sent the entry to ``TracedStep/peer``, which answered when it had it on disk.
        public static let replicate = Name(rawValue: "raft.replicate")
        /// From the leader's log to the commit: a quorum had the entry on disk.
        public static let commit = Name(rawValue: "raft.commit")
        /// The state machine applied the entry, with the others of the same run.
        public static let apply = Name(rawValue: "raft.apply")
    }
    /// What the node did.
    public var name: Name
    /// The span that proposed the command. The step is a child of it.
    public var parent: TraceContext
    /// The node that did it.
    public var node: NodeID
    /// The other node, if one took part.
    public var peer: NodeID?
    /// The entry with the command; nil for a member that forwarded the command.
    public var entry: LogIndex?
    /// How many entries were appended to the log together. They share one write and, usually, one message to each peer.
    public var entryCount = 1
    /// The first traced command among those entries, if it is another one.
    public var sharedWith: TraceContext?
    /// When the step began and ended, on the clock of the node's loops.
    public var began: Instant
    public var ended: Instant

    package init(
        name: Name, parent: TraceContext, node: NodeID, peer: NodeID? = nil, entry: LogIndex? = nil, began: Instant,
        ended: Instant
    ) {
        self.name = name
        self.parent = parent
        self.node = node
        self.peer = peer
        self.entry = entry
        self.began = began
        self.ended = ended
    }
}

/// An entry of the log whose command is traced.
package struct TracedEntry: Hashable, Sendable {
    package var index: LogIndex
    /// The span that proposed the command.
    package var span: TraceContext
    package init(index: LogIndex, span: TraceContext) {
        self.index = index
        self.span = span
    }
}

/// The trace of a call that waits for its command.
final class TracedCall: Sendable {
    let span: TraceContext
    /// When the command was proposed.
    let since: Instant

    init(_ span: TraceContext, since: Instant) {
        self.span = span
        self.since = since
    }
}
