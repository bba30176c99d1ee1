internal import RaftProcess

/// A node as its clients and its process see it: a `RaftNode` for a state machine, or an `ApplicationNode`.
package protocol ServingNode<Served>: AnyObject, Sendable {
    /// The program's type, whose commands clients send.
    associatedtype Served: StateMachine
    /// The state machine that the log drives.
    associatedtype Replicated: StateMachine

    /// - Parameter makeNode: called once, with the completed configuration.
    static func make(
        _ configuration: Configuration, on loop: any Loop, _ system: ProcessSystem, logger: Logger,
        makeNode: (Configuration) throws(RaftError) -> RaftNode<Replicated>
    ) throws(RaftError) -> Self

    /// What the releases of the program must agree on.
    ///
    /// - Parameter initial: the state before the first command; nil if each group has its own.
    static func outline(initial: Replicated?, version: UInt32, build: String, start: ReleaseOutline.Start)
        -> ReleaseOutline

    var raft: RaftNode<Replicated> { get }
    var state: ReplicatedState<Served> { get }

    /// Measures what only the metrics need.
    func measureState()

    /// - Parameter encode: for outputs that are not stored.
    func propose(
        _ commands: [EncodedCommand], for caller: String?, options: ProposalOptions,
        encode: @escaping @Sendable (Served.Output) -> [UInt8],
        completion: @escaping @Sendable ([EncodedReply]) -> Void)

    /// Why a command must not enter the log now; nil if it may.
    func admissionRefusal(of command: Served.Command) -> RaftError?

    /// The name that a `ReleaseOutline` has for a message to an actor; nil for other bytes.
    func outlineSubject(ofCommand bytes: ArraySlice<UInt8>) -> String?

    /// - Parameter scope: what the audit log says before an action.
    func adminServices(_ shared: SharedServices, scope: String) -> MachineServices
}

extension RaftNode: ServingNode {
    package static func make(
        _ configuration: Configuration, on loop: any Loop, _ system: ProcessSystem, logger: Logger,
        makeNode: (Configuration) throws(RaftError) -> RaftNode<Machine>
    ) throws(RaftError) -> RaftNode { try makeNode(configuration) }

    package static func outline(initial: Machine?, version: UInt32, build: String, start: ReleaseOutline.Start)
        -> ReleaseOutline
    {
        ReleaseOutline(machine: Machine.self, initial: initial, version: version, build: build, start: start)
    }

    package var raft: RaftNode<Machine> { self }

    package func measureState() {}

    package func propose(
        _ commands: [EncodedCommand], for caller: String?, options: ProposalOptions,
        encode: @escaping @Sendable (Machine.Output) -> [UInt8],
        completion: @escaping @Sendable ([EncodedReply]) -> Void
    ) { propose(commands, options: options, encode: { .success(encode($0)) }, completion: completion) }

    package func adminServices(_ shared: SharedServices, scope: String) -> MachineServices { MachineServices() }
    package func admissionRefusal(of command: Machine.Command) -> RaftError? { nil }
    package func outlineSubject(ofCommand bytes: ArraySlice<UInt8>) -> String? { nil }
}
