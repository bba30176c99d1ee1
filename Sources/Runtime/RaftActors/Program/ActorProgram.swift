internal import RaftCommandLine

/// A service of actors that is a whole program. Mark it `@main`.
///
/// The command `serve` runs one host, with the flags, environment variables and signals of `raft serve`. The command `dev`
/// runs three on this machine, and makes their certificates. The command `actor` lists, shows and calls actors.
///
/// The exit codes are those of `raft`, also for a `RaftClientError` that one of your commands throws. An argument that
/// is not UTF-8 is wrong usage.
///
/// The product `RaftActors` re-exports `RaftNodes` and `ArgumentParser`. `--version` prints the service's `version`,
/// the release of swift-raft and the build of the program.
public protocol ActorProgram: ActorService, ActorProgramForms {
    /// The program's own commands, such as clients. One that is called `serve`, `dev` or `actor` replaces ours.
    static var commands: [any ParsableCommand.Type] { get }

    /// Changes the defaults of a host, and of each of its groups. Flags and variables have precedence.
    ///
    /// `--backup` replaces all your settings for backups, and `--peer-listen` all those of the listener for members.
    /// `applicationVersion` is always the service's `version`.
    static func configure(host: inout HostOptions, groups: inout Configuration)

    /// Runs on every host once it has started. Set the handlers of effects here, and do any other work.
    ///
    /// The groups may have no leaders yet. The host continues if this returns. It exits with 1 if this throws, unless
    /// the error is a quarantine after a trap. After the refusal of a message that has to wait for a rollout, it is called again
    /// every few seconds. A signal to stop cancels it, and the host serves until it has ended.
    ///
    /// Under `dev` all hosts share a machine, so derive a port of your own from `host.id`.
    static func run(on host: ActorHost<Self>) async throws

    /// Calls `LoggingSystem.bootstrap` for `serve`. By default the log goes to standard error.
    ///
    /// With another backend, `--log-level` sets only the level of the host's logger, and the format is yours. The
    /// default backend writes a line's `error:` as the metadata `error.message` and `error.type`.
    static func bootstrapLogging()
}

extension ActorProgram {
    /// None.
    public static var commands: [any ParsableCommand.Type] { [] }

    /// Changes nothing.
    public static func configure(host: inout HostOptions, groups: inout Configuration) {}

    /// Returns at once.
    public static func run(on host: ActorHost<Self>) async throws {}

    /// Logs to standard error, as `--log-level` and `--log-format` say.
    public static func bootstrapLogging() { LoggingSystem.bootstrap { StandardErrorLog(label: $0) } }

    /// Runs the command that the process's arguments name, and exits with one of the codes of `raft`.
    ///
    /// As process 1 of a container, it runs `serve` in a child process, and starts that again after a trap.
    ///
    /// The container does end if the child exits without a trap, as it does after a hang, or if all its processes are
    /// killed at the memory limit.
    @concurrent public static func main() async { await ProgramCommand<Self>.executeProcess() }

    /// Like ``main()``, with other arguments, and always in this process. They do not include the program's name.
    public static func main(_ arguments: [String]) async -> Never { await ProgramCommand<Self>.execute(arguments) }
}
