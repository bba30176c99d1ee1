internal import RaftCommandLine

/// The root of a program's commands.
struct ProgramCommand<Program: ActorProgram>: RootCommand {
    static var configuration: CommandConfiguration {
        let usual: [any ParsableCommand.Type] = [
            DevCommand<DevHosts<Program>>.self, ServeCommand<ServedHost<Program>>.self, ActorCommand<Program>.self,
        ]
        return CommandConfiguration(
            commandName: programName, abstract: "Run and call a service of replicated actors.",
            discussion: Failure.exitCodeHelp,
            version: "service version \(Program.version), swift-raft \(Release.description)",
            subcommands: subcommands(usual, own: Program.commands))
    }
}
