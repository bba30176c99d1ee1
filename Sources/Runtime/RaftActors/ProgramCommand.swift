internal import RaftCommandLine
internal import RaftPlatform

/// The root of a program's commands.
struct ProgramCommand<Program: ActorProgram>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let own = Program.commands.flatMap { [$0._commandName] + $0.configuration.aliases }
        let usual: [any ParsableCommand.Type] = [
            DevCommand<Program>.self, ServeCommand<ServedHost<Program>>.self, ActorCommand<Program>.self,
        ]
        return CommandConfiguration(
            commandName: programName, abstract: "Run and call a service of replicated actors.",
            discussion: Failure.exitCodeHelp,
            version: "service version \(Program.version), swift-raft \(Release.description)",
            subcommands: usual.filter { !own.contains($0._commandName) } + Program.commands)
    }

    static func execute(_ arguments: [String]) async -> Never {
        Console.holdStandardStreams()
        // Otherwise `print` would reach a log file late, and not at all after a kill.
        raft_buffer_by_line()
        do {
            try ByteText.checkEncoding(of: arguments)
            var command = try parseAsRoot(arguments)
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try command.run()
            }
        } catch {
            if let failure = Failure(known: error) {
                Console.error(failure.message, prefix: "\(programName): ")
                Console.leave(failure.code.rawValue)
            }
            let (code, message) = (exitCode(for: error), fullMessage(for: error))
            if code == .success, !message.isEmpty { print(message) } else { Console.error(message, prefix: "") }
            Console.leave(code == .validationFailure ? Failure.Code.usage.rawValue : code.rawValue)
        }
        Console.leave(0)
    }
}

/// The file name with which this program was called.
let programName = String(CommandLine.arguments.first?.split(separator: "/").last ?? "program")

extension Failure {
    /// Nil for an error that is not of this library.
    init?(known error: any Error) {
        switch error {
        case let failure as Failure: self = failure
        case let error as RaftClientError: self.init(error)
        case let error as RaftError: self.init(error)
        default: return nil
        }
    }
}
