internal import RaftCommandLine

struct ActorExport<Program: ActorProgram>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "export", abstract: "Print the ids and states of all actors of a kind, as JSON Lines.",
            discussion: """
                Each line is {"id":…,"state":…}, whatever --output says. The groups are read one after the other, so this is \
                no backup. Needs the context's admin certificate, and is audited.

                An actor whose state cannot be shown has "problem" in place of "state", and the exit code is then 1. If a \
                host fails or refuses, actors are missing, and the exit code is 4 or 6. The output is complete only if the \
                exit code is 0.

                \(Failure.exitCodeHelp)
                """)
    }

    @Argument(help: "The kind of the actors.") var kind: String
    @OptionGroup var options: ActorOptions

    func run() async throws { try await export { try Console.outPart($0) } }

    /// - Parameter write: returns false if nobody reads any more.
    func export(to write: (_ lines: String) throws -> Bool) async throws {
        try Program.checkArguments(kind: kind, id: nil)
        var problemCount = 0
        try await options.withInspector(of: Program.self) { inspector in
            try await inspector.export(kind) { page in
                problemCount += page.problemCount
                return try write(page.lines)
            }
        }
        guard problemCount == 0 else {
            throw Failure(.refused, "the state is missing in \(problemCount) of the lines; their \"problem\" says why")
        }
    }
}
