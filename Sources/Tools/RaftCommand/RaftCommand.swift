internal import ArgumentParser
internal import RaftServer

/// The executable `raft`.
@main
struct RaftCommand: RootCommand {
    static let configuration = CommandConfiguration(
        commandName: "raft",
        abstract: "Operate clusters of swift-raft, and run and use its key-value server.",
        discussion: """
            To try it, run `raft dev`: it starts a cluster of three nodes on this machine. Then, in another terminal, run \
            `raft put a 1 && raft get a`.

            `raft --generate-completion-script SHELL` prints the completions for bash, zsh or fish.

            \(Failure.exitCodeHelp)
            """,
        version: Release.description,
        groupedSubcommands: [
            CommandGroup(
                name: "Node",
                subcommands: [DevCommand<DevNodes>.self, ServeCommand<ServedNode>.self] + AdminCommands.setup),
            CommandGroup(
                name: "Key",
                subcommands: [
                    Put.self, Get.self, Delete.self, RangeCommand.self, CompareAndSwap.self, Transaction.self,
                    Watch.self,
                    Compact.self, Keys.self, Lease.self,
                ]),
            CommandGroup(name: "Cluster", subcommands: AdminCommands.cluster + [Auth.self]),
            AdminCommands.application, AdminCommands.repair(KeyValueData.self),
            CommandGroup(name: "Testing", subcommands: AdminCommands.testing + [Bench.self]),
        ])

    static func main() async { await execute() }

    static func explain(_ message: String, arguments: [String]) -> String {
        let message = explained(message)
        return EtcdFlags.adding(
            EtcdFlags.hints(for: arguments, error: message, environment: Console.environment), to: message)
    }

    /// Adds a hint to the error for an unknown option, if the usage below the error has a key.
    static func explained(_ message: String) -> String {
        let end = message.firstIndex(of: "\n") ?? message.endIndex
        let error = message[..<end]
        let usage = message[end...]
        let takesKey = ["<key>", "[<prefix>]"].contains { usage.contains($0) }
        guard takesKey, error.contains("Unknown option '") else { return message }
        // `delete` and `watch` have this flag, so people expect it of the commands that read.
        let hint =
            error.contains("Unknown option '--prefix'")
            ? "To read all keys with a prefix, run: raft range PREFIX"
            : "Write a key or value that begins with - after --, as in: raft put -- KEY -VALUE"
        return "\(error)\n\(hint)\(usage)"
    }
}
