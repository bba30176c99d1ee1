internal import Raft

/// A running node with a ``JobBoard``, whichever state machine holds that.
final class JobMember: @unchecked Sendable {
    // @unchecked: used only by the thread that runs the scheduler.
    typealias WriteResult = Result<JobBoard.Reply, RaftError>

    let node: any RunningNode
    let process: JobProcess
    let lifetime: ProcessLifetime
    let write: (JobBoard.Command, @escaping @Sendable (WriteResult) -> Void) -> Void
    /// A read that fails calls nothing.
    let read: (ReadConsistency, @escaping @Sendable (JobBoard, LogIndex) -> Void) -> Void
    let acceptState: () -> Void
    let resumeWrites: () -> Void

    /// Whether it was closed after its last event, and since when it is so or open.
    private(set) var isClosed = false
    private(set) var since: Instant
    var openWriteCount = 0
    /// When the last write that has succeeded began.
    var wroteAt = Instant.zero
    /// The last linearizable read, and when it began.
    var lastRead: (began: Instant, board: JobBoard)?
    /// Until when an operator waits for the acceptance of its state.
    var isOfferedUntil = Instant.zero
    /// What the last status has said; nil before the first.
    var stored: (snapshot: SnapshotID?, purged: LogIndex)?

    init<Engine: NodeEngine>(_ engine: Engine, _ process: JobProcess, _ parts: NodeParts, now: Instant)
    where Engine.Served: JobProgram {
        node = engine.raft
        self.process = process
        lifetime = parts.lifetime
        since = now
        write = { command, done in
            engine.write(command, for: nil, timeout: .seconds(2), wantsID: false) { done($0.map(\.output)) }
        }
        read = { consistency, body in
            engine.raft.readStateWithIndex(consistency, timeout: .seconds(2)) { machine, index in
                body(Engine.read(machine) { $0.board }, index)
            } failure: { _ in
            }
        }
        acceptState = { engine.raft.acceptState(within: Self.operatorTimeout) { _ in } }
        resumeWrites = { engine.raft.resumeWrites(within: Self.operatorTimeout) { _ in } }
    }

    static let operatorTimeout = Duration.seconds(3)

    var id: NodeID { lifetime.node }
    var isStopped: Bool { node.withStatus { $0.writeStop != nil } }

    /// Returns whether it has just closed.
    func noteGate(now: Instant) -> Bool {
        guard node.gate.isOutvoted != isClosed else { return false }
        isClosed.toggle()
        since = now
        return isClosed
    }
}
