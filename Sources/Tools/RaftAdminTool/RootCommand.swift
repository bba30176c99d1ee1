/// The root of the commands of `raft` or `raft-admin`.
package protocol RootCommand: AsyncParsableCommand {
    /// Adds hints to the message for wrong arguments.
    static func explain(_ message: String, arguments: [String]) -> String
}

extension RootCommand {
    package static func explain(_ message: String, arguments: [String]) -> String { message }

    /// Runs the command that the process's arguments name, and exits.
    @concurrent package static func execute() async -> Never {
        Console.holdStandardStreams()
        let arguments = Array(ProcessArguments.all.dropFirst())
        do {
            try ProcessArguments.checkNotLost(arguments)
            var command = try parseAsRoot(ByteText.arguments)
            if ByteText.arguments != arguments, !(command is any TakesBytes) {
                try ByteText.checkEncoding(of: arguments)
                command = try parseAsRoot(arguments)
            }
            try await DataHandover.run(&command)
        } catch let failure as Failure {
            Console.error(
                ByteText.legible(
                    failure.code == .usage ? explain(failure.message, arguments: arguments) : failure.message))
            Console.leave(failure.code.rawValue)
        } catch {
            let code = exitCode(for: error)
            guard code != .success else { leave(printing: fullMessage(for: error)) }
            let message = fullMessage(for: error) + (Suggestion.line(for: arguments, of: self).map { "\n\($0)" } ?? "")
            Console.error(ByteText.legible(explain(message, arguments: arguments)), prefix: "")
            // Wrong arguments exit with our own code, not with EX_USAGE of sysexits.h.
            Console.leave(code == .validationFailure ? Failure.Code.usage.rawValue : code.rawValue)
        }
        Console.leave(0)
    }

    /// Prints help or the version to standard output, like any other result, and exits.
    private static func leave(printing text: String) -> Never {
        do throws(Failure) { try Console.out(text + "\n") } catch {
            Console.error(error.message)
            Console.leave(error.code.rawValue)
        }
        Console.leave(0)
    }
}

/// The commands that work with any cluster, by their headings in the help.
package enum AdminCommands {
    package static var setup: [any ParsableCommand.Type] { [BundleCommand.self, Cert.self] }
    package static var cluster: [any ParsableCommand.Type] {
        [
            Status.self, Top.self, Health.self, Member.self, Standby.self, Leader.self, Cluster.self, Group.self,
            Session.self,
        ]
    }
    package static var application: CommandGroup {
        CommandGroup(
            name: "Application",
            subcommands: [
                QueryCommand.self, ProgramCommands.self, HeldCommand.self, TimerCommand.self, EffectCommand.self,
                TimeCommand.self,
            ])
    }
    package static var testing: [any ParsableCommand.Type] { [Check.self] }

    package static func repair<Server: ServerData>(_: Server.Type) -> CommandGroup {
        CommandGroup(
            name: "Backup and repair", subcommands: [Snapshot<Server>.self, Recover<Server>.self, Log<Server>.self])
    }
}
