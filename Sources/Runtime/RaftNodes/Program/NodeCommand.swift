internal import ArgumentParser
internal import RaftCommandLine
internal import RaftProcess

/// The root of a program's commands.
struct NodeCommand<Program: NodeProgram>: RootCommand {
    static var configuration: CommandConfiguration {
        let usual: [any ParsableCommand.Type] = [
            DevCommand<DevMembers<Program>>.self, ServeCommand<ServedMember<Program>>.self,
        ]
        return CommandConfiguration(
            commandName: programName, abstract: "Run the replicated state machine \(Program.self).",
            discussion: Failure.exitCodeHelp, version: "swift-raft \(Release.description)",
            subcommands: subcommands(usual, own: Program.commands))
    }
}
