internal import ArgumentParser
internal import RaftServer

/// The executable `raft`.
@main
struct RaftCommand: RootCommand {
    static let configuration = CommandConfiguration(
        commandName: "raft",
        abstract: "A replicated key-value store: server, client and certificate tools in one program.",
        discussion: """
            To try it, run `raft dev`: it starts a cluster of three nodes on this machine. Then, in another terminal, run \
            `raft put a 1 && raft get a`.

            \(Failure.exitCodeHelp)
            """,
        version: Release.description,
        groupedSubcommands: [
            CommandGroup(
                name: "Node", subcommands: [Dev.self, ServeCommand<ServedNode>.self] + AdminCommands.setup),
            CommandGroup(
                name: "Key",
                subcommands: [
                    Put.self, Get.self, Delete.self, RangeCommand.self, CompareAndSwap.self, Transaction.self,
                    Watch.self,
                    Compact.self, Keys.self, Lease.self,
                ]),
            CommandGroup(name: "Cluster", subcommands: AdminCommands.cluster + [Auth.self]),
            AdminCommands.application, AdminCommands.repair(KeyValueData.self),
            CommandGroup(name: "Testing", subcommands: AdminCommands.testing + [Bench.self, Chaos.self]),
        ])

    static func main() async { await execute() }

    static func explain(_ message: String, arguments: [String]) -> String {
        let message = explained(message)
        return EtcdFlags.adding(
            EtcdFlags.hints(for: arguments, error: message, environment: Console.environment), to: message)
    }

    /// Adds a hint to the error for a key or value that was parsed as an option, if the usage below the error has a key.
    static func explained(_ message: String) -> String {
        let end = message.firstIndex(of: "\n") ?? message.endIndex
        let takesKey = ["<key>", "[<prefix>]"].contains { message[end...].contains($0) }
        guard takesKey, message[..<end].contains("Unknown option '") else { return message }
        return message[..<end] + "\nWrite a key or value that begins with - after --, as in: raft put -- KEY -VALUE"
            + message[end...]
    }
}
