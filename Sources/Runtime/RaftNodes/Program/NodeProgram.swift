public import ArgumentParser
internal import RaftCommandLine

/// A state machine that is a whole program. Mark it `@main`.
///
/// ```swift
/// @main
/// extension Votes: NodeProgram {
///     static func run(on node: RaftNode<Votes>) async throws { … }
/// }
/// ```
///
/// The command `serve` runs one node, with the flags, environment variables and signals of `raft serve`. The command `dev`
/// runs three on this machine, and makes their certificates.
///
/// The exit codes are those of `raft`, also for a `RaftClientError` that one of your commands throws.
///
/// A program that has its own `main` gets the same settings from `RaftNodeService.init(machine:flags:configure:logger:)`.
public protocol NodeProgram: StateMachine, NodeProgramForms {
    /// The state before the first command. It does not know the data directory, so a machine with files of its own
    /// takes their path from a variable, and cannot run under `dev`.
    init()

    /// The program's own commands, such as clients. One that is called `serve` or `dev` replaces ours.
    static var commands: [any ParsableCommand.Type] { get }

    /// Changes the defaults of a node, such as what its clients may do. Flags and variables have precedence, but a
    /// variable of 0 does not turn a switch off.
    ///
    /// `--backup` replaces all your settings for backups, and `--peer-listen` all those of the listener for members.
    /// `--every` and the other flags for backups need `--backup`. `dev` uses these defaults too, so derive ports from
    /// `node.id`.
    static func configure(options: inout NodeOptions<Self>, node: inout Configuration)

    /// Runs on every node once it has started, except on a witness. Do the program's own work here.
    ///
    /// There may be no leader yet. The node continues if this returns. It exits with 1 if this throws, unless the error is
    /// a quarantine after a trap. After `unsupportedByMembers`, as during a rollout, it is called again every few seconds.
    /// A signal to stop cancels it, and the node serves until it has ended. If it has not ended after 5 s, the node
    /// warns and transfers its leadership, or exits with 1 if it has already failed.
    ///
    /// Under `dev` all nodes share a machine, so derive a port of your own from `node.configuration.id`.
    static func run(on node: RaftNode<Self>) async throws

    /// Calls `LoggingSystem.bootstrap` for `serve`. By default the log goes to standard error.
    ///
    /// With another backend, `--log-level` sets only the level of the node's logger, and the format is yours.
    static func bootstrapLogging()
}

extension NodeProgram {
    /// None.
    public static var commands: [any ParsableCommand.Type] { [] }

    /// Changes nothing.
    public static func configure(options: inout NodeOptions<Self>, node: inout Configuration) {}

    /// Returns at once.
    public static func run(on node: RaftNode<Self>) async throws {}

    /// Logs to standard error, as `--log-level` and `--log-format` say.
    public static func bootstrapLogging() { LoggingSystem.bootstrap { StandardErrorLog(label: $0) } }

    /// Runs the command that the process's arguments name, and exits with one of the codes of `raft`.
    ///
    /// As process 1 of a container, it runs `serve` in a child process, and starts that again after a trap.
    @concurrent public static func main() async { await NodeCommand<Self>.executeProcess() }

    /// Like ``main()``, with other arguments, and always in this process. They do not include the program's name.
    public static func main(_ arguments: [String]) async -> Never { await NodeCommand<Self>.execute(arguments) }
}
