package import Logging

/// The engine of a state machine that the log drives directly.
package final class PlainEngine<Machine: StateMachine>: NodeEngine {
    package let raft: RaftNode<Machine>

    package init(
        _ configuration: Configuration, on loop: any Loop, wallClock: @escaping @Sendable () -> Duration,
        logger: Logger, makeNode: (Configuration) throws(RaftError) -> RaftNode<Machine>
    ) throws(RaftError) {
        var configuration = configuration
        configuration.environment.clocks = ClockExchange { LeaderTime(sinceEpoch: wallClock()).nanoseconds }
        raft = try makeNode(configuration)
    }

    package static func replicating(_ machine: sending Machine) -> sending Machine { machine }

    package static func read<Value>(_ machine: borrowing Machine, _ body: (borrowing Machine) -> Value) -> Value {
        body(machine)
    }

    package static func outline(initial: Machine?, version: UInt32, build: String, start: ReleaseOutline.Start)
        -> ReleaseOutline
    {
        ReleaseOutline(machine: Machine.self, initial: initial, version: version, build: build, start: start)
    }

    package var state: ReplicatedState<Machine> { raft.state }

    package func makeProgramNode() -> RaftNode<Machine> { raft }
    package func admissionRefusal(of command: Machine.Command) -> RaftError? { nil }
    package func entry(_ command: Machine.Command, for caller: String?) -> Machine.Command { command }
    package func output(in output: Machine.Output, for caller: String?) -> Machine.Output { output }

    package func propose(
        _ commands: [EncodedCommand], for caller: String?, options: ProposalOptions,
        encode: @escaping @Sendable (Machine.Output) -> [UInt8],
        completion: @escaping @Sendable ([EncodedReply]) -> Void
    ) {
        raft.propose(commands, options: options, encode: { .success(encode($0)) }, completion: completion)
    }
}
