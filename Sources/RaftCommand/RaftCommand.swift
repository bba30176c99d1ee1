internal import ArgumentParser
internal import RaftServer

/// The executable `raft`.
@main
struct RaftCommand: AsyncParsableCommand {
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
                name: "Node", subcommands: [Dev.self, ServeCommand<ServedNode>.self, BundleCommand.self, Cert.self]),
            CommandGroup(
                name: "Key",
                subcommands: [
                    Put.self, Get.self, Delete.self, RangeCommand.self, CompareAndSwap.self, Transaction.self,
                    Watch.self,
                    Compact.self, Keys.self, Lease.self, Session.self,
                ]),
            CommandGroup(
                name: "Cluster",
                subcommands: [
                    Status.self, Top.self, Health.self, Member.self, Standby.self, Leader.self, Cluster.self, Auth.self,
                    Group.self,
                ]),
            CommandGroup(name: "Application", subcommands: [TimerCommand.self, EffectCommand.self, TimeCommand.self]),
            CommandGroup(name: "Backup and repair", subcommands: [Snapshot.self, Recover.self, Log.self]),
            CommandGroup(name: "Testing", subcommands: [Check.self, Bench.self, Chaos.self]),
        ])

    static func main() async {
        await main(nil)
    }

    static func main(_ arguments: [String]?) async {
        Console.holdStandardStreams()
        do {
            var command = try parse(arguments)
            if var asynchronous = command as? any AsyncParsableCommand {
                try await asynchronous.run()
            } else {
                try DataHandover.run(&command)
            }
        } catch let failure as Failure {
            let hints = failure.code == .usage ? etcdHints(arguments, failure.message) : []
            Console.error(ByteText.legible(EtcdFlags.adding(hints, to: failure.message)))
            Console.leave(failure.code.rawValue)
        } catch {
            let code = exitCode(for: error)
            guard code != .success else { leave(printing: fullMessage(for: error)) }
            let suggestion = Suggestion.line(for: arguments ?? Array(CommandLine.arguments.dropFirst()))
            let message = explained(fullMessage(for: error)) + (suggestion.map { "\n\($0)" } ?? "")
            Console.error(ByteText.legible(EtcdFlags.adding(etcdHints(arguments, message), to: message)), prefix: "")
            // Wrong arguments exit with our own code, not with EX_USAGE of sysexits.h.
            Console.leave(code == .validationFailure ? Failure.Code.usage.rawValue : code.rawValue)
        }
        Console.leave(0)
    }

    private static func etcdHints(_ arguments: [String]?, _ error: String) -> [String] {
        let arguments = arguments ?? Array(CommandLine.arguments.dropFirst())
        return EtcdFlags.hints(for: arguments, error: error, environment: Console.environment)
    }

    /// - Parameter arguments: nil for the arguments of this process.
    private static func parse(_ arguments: [String]?) throws -> any ParsableCommand {
        if let arguments { return try parseAsRoot(arguments) }
        let (exact, plain) = (ByteText.arguments, Array(CommandLine.arguments.dropFirst()))
        let command = try parseAsRoot(exact)
        return exact == plain || command is any TakesBytes ? command : try parseAsRoot(plain)
    }

    /// Adds a hint to the error for a key or value that was parsed as an option, if the usage below the error has a key.
    static func explained(_ message: String) -> String {
        let end = message.firstIndex(of: "\n") ?? message.endIndex
        let takesKey = ["<key>", "[<prefix>]"].contains { message[end...].contains($0) }
        guard takesKey, message[..<end].contains("Unknown option '") else { return message }
        return message[..<end] + "\nWrite a key or value that begins with - after --, as in: raft put -- KEY -VALUE"
            + message[end...]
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
