internal import ArgumentParser
internal import RaftAdminTool
internal import RaftProcess

/// The executable `raft-admin`.
@main
struct RaftAdminCommand: RootCommand {
    static let configuration = CommandConfiguration(
        commandName: "raft",
        abstract: "Operates services of actors, and other programs that embed swift-raft.",
        discussion: """
            This is raft-admin: `raft` without the key-value server. Install it as `raft`, because the manual and all messages \
            use that name.

            \(Failure.exitCodeHelp)
            """,
        version: Release.description,
        groupedSubcommands: [
            CommandGroup(name: "Setup", subcommands: AdminCommands.setup + AdminCommands.testing),
            CommandGroup(name: "Cluster", subcommands: AdminCommands.cluster),
            AdminCommands.application, AdminCommands.repair(WithoutServer.self),
        ])

    static func main() async { await execute() }
}
