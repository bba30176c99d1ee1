internal import Logging

/// All that the parts of an ``Applier`` can see of it, and ask of it.
///
/// The parts are ``AppliedSessions``, ``TrappedEntries``, ``SealChecker``, ``StateDigester`` and ``ReplayChecker``. Each keeps its state
/// private, and none knows another. The Applier passes itself as an `isolated` argument, so a part needs neither a lock
/// nor a reference to its owner.
///
/// A call through this protocol is dispatched at run time. So the methods that the Applier calls for every run of
/// entries take plain values instead.
protocol ApplierContext: Actor {
    associatedtype Machine: StateMachine

    var settings: Configuration { get }
    var logger: Logger? { get }
    var loop: any Loop { get }
    /// The mailbox of the Supervisor.
    var node: MessageQueue<Message> { get }
    var reader: LogReader { get }
    /// Nil if the node makes no snapshots.
    var builder: SnapshotBuilder? { get }
    var gate: ServingGate { get }
    /// Nil if the process does not record traps.
    var traps: ReplicaTraps? { get }
    var events: ApplierEvents { get }

    var machine: Machine { get }
    var lastAppliedID: LogID { get }
    /// The last committed entry that the node has passed on.
    var lastOrdered: LogIndex { get }
    /// The configuration that was in force at the last applied entry.
    var members: ClusterConfiguration? { get }
    /// Why nothing is applied any more.
    var failure: RaftError? { get }
    /// False after a failure, and after the state machine was closed.
    var isRunning: Bool { get }
    /// Whether a snapshot is about to replace the state.
    var isInstalling: Bool { get }

    /// Reads the next run from the log and applies it at once. This calls the parts, so a part must not be in the middle
    /// of a change.
    ///
    /// - Parameters:
    ///   - last: a committed entry. The run ends there or earlier.
    ///   - mayWait: whether the run may be put off because other members have passed over one of its entries. Otherwise
    ///     that is a failure.
    /// - Throws: if the log cannot be read, or the Applier has failed.
    func applyFromLog(notBeyond last: LogIndex, mayWait: Bool) throws(RaftError)
    /// Makes the Applier look at its waiting runs again, after the current call has returned.
    func wake()
}

/// Calls a part of an ``Applier`` back later, on the Applier's loop. It can be used on any thread, and does not keep the
/// Applier alive.
struct ApplierEvents: Sendable {
    enum Event: Sendable {
        case trap(TrappedEntries.Event)
        case replayMarkIsDue
    }

    let loop: any Loop
    let receive: @Sendable (Event) -> Void

    func post(_ event: Event) {
        loop.post(Block { [receive] in receive(event) })
    }

    func post(_ event: Event, after delay: Duration) {
        loop.after(delay, Block { [receive] in receive(event) })
    }
}
