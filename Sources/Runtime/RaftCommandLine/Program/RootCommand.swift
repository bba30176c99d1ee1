package import ArgumentParser
internal import Raft
internal import RaftPlatform
internal import RaftRouting

/// The root of the commands of a `NodeProgram` or an `ActorProgram`.
package protocol RootCommand: AsyncParsableCommand {}

extension RootCommand {
    /// Our commands and then the program's own, which replace those of the same name.
    package static func subcommands(_ usual: [any ParsableCommand.Type], own: [any ParsableCommand.Type])
        -> [any ParsableCommand.Type]
    {
        let names = own.flatMap { [$0._commandName] + $0.configuration.aliases }
        return usual.filter { !names.contains($0._commandName) } + own
    }

    /// Runs the command that the process's arguments name. Process 1 of a container runs `serve` in a child.
    package static func executeProcess() async -> Never {
        let arguments = Array(ProcessArguments.all.dropFirst())
        if getpid() == 1, arguments.first == "serve" {
            let words = ProcessArguments.raw.map { strdup($0.map(CChar.init(truncatingIfNeeded:)) + [0]) }
            raft_supervise(words + [nil])
        }
        await execute(arguments)
    }

    /// Runs a command, and exits with one of the codes of `raft`.
    package static func execute(_ arguments: [String]) async -> Never {
        Console.holdStandardStreams()
        // Otherwise `print` would reach a log file late, and not at all after a kill.
        raft_buffer_by_line()
        do {
            try ProcessArguments.checkNotLost(arguments)
            try ByteText.checkEncoding(of: arguments)
            var command = try parseAsRoot(arguments)
            try await runCommand(&command)
        } catch {
            if let failure = Failure(known: error) {
                Console.error(failure.message, prefix: "\(programName): ")
                Console.leave(failure.code.rawValue)
            }
            let (code, message) = (exitCode(for: error), fullMessage(for: error))
            if code == .success, !message.isEmpty {
                // `print` would wait for the lock of standard output, which the program may hold.
                _ = Console.write(1, Array("\(message)\n".utf8))
            } else {
                Console.error(message, prefix: "")
            }
            Console.leave(code == .validationFailure ? Failure.Code.usage.rawValue : code.rawValue)
        }
        Console.leave(0)
    }
}

/// Runs a parsed command, whether it is asynchronous or not.
@concurrent package func runCommand(_ command: inout any ParsableCommand) async throws {
    if var asynchronous = command as? any AsyncParsableCommand {
        try await asynchronous.run()
    } else {
        try command.run()
    }
}

/// The file name with which this program was called.
package let programName = String(ProcessArguments.all.first?.split(separator: "/").last ?? "program")

extension Failure {
    /// Nil for an error that is not of this library.
    package init?(known error: any Error) {
        switch error {
        case let failure as Failure: self = failure
        case let error as RaftClientError: self.init(error)
        case let error as RaftError: self.init(error)
        default: return nil
        }
    }
}
