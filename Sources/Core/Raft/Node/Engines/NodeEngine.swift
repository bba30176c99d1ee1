package import Logging

/// Connects a program's state machine with the node that replicates it.
///
/// The log drives a plain state machine directly. An application runs inside another state machine, which adds its time,
/// timers and effects. The program sees neither case: it always gets a ``RaftNode`` of its own type.
package protocol NodeEngine<Served>: AnyObject, Sendable {
    /// The program's type, whose commands callers send.
    associatedtype Served: StateMachine
    /// The state machine that the log drives.
    associatedtype Replicated: StateMachine

    /// - Parameters:
    ///   - loop: that of the node.
    ///   - wallClock: returns the time since 1970.
    ///   - makeNode: called once, with the completed configuration. It does not start the node.
    init(
        _ configuration: Configuration, on loop: any Loop, wallClock: @escaping @Sendable () -> Duration,
        logger: Logger,
        makeNode: (Configuration) throws(RaftError) -> RaftNode<Replicated>) throws(RaftError)

    static func replicating(_ machine: sending Served) -> sending Replicated
    static func read<Value>(_ machine: borrowing Replicated, _ body: (borrowing Served) -> Value) -> Value

    /// What the releases of the program must agree on.
    ///
    /// - Parameter initial: the state before the first command; nil if each group has its own.
    static func outline(initial: Replicated?, version: UInt32, build: String, start: ReleaseOutline.Start)
        -> ReleaseOutline

    var raft: RaftNode<Replicated> { get }
    var state: ReplicatedState<Served> { get }

    /// Returns a node for the program. It keeps this engine alive.
    func makeProgramNode() -> RaftNode<Served>

    /// Why a command must not enter the log now; nil if it may.
    func admissionRefusal(of command: Served.Command) -> RaftError?

    /// - Parameter caller: the identity of a client; nil for the program itself.
    func entry(_ command: Served.Command, for caller: String?) -> Replicated.Command

    /// - Throws: if a session has stored the output for another caller.
    func output(in output: Replicated.Output, for caller: String?) throws(RaftError) -> Served.Output

    /// Proposes a client's commands. The replies are the program's own outputs.
    ///
    /// - Parameter encode: for outputs that are not stored.
    func propose(
        _ commands: [EncodedCommand], for caller: String?, options: ProposalOptions,
        encode: @escaping @Sendable (Served.Output) -> [UInt8],
        completion: @escaping @Sendable ([EncodedReply]) -> Void)
}

/// Says which ``NodeEngine`` runs a state machine of this library. A program cannot create this value.
@_documentation(visibility: internal)
public struct EngineChoice<Machine: StateMachine> {
    package let type: any NodeEngine<Machine>.Type

    package init(_ type: any NodeEngine<Machine>.Type) { self.type = type }
}

extension StateMachine {
    package static var engineType: any NodeEngine<Self>.Type { engineChoice?.type ?? PlainEngine<Self>.self }
}
