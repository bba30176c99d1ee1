import RaftNodes

/// Sends each reminder when it is due, even if the node that took it has failed by then.
struct Reminders: ReplicatedApplication, Codable {
    struct Remind: ReplicatedCommand, Codable {
        var text: String
        var delay: Duration
    }
    typealias Effect = String

    mutating func apply(_ command: Remind, in context: inout Context) {
        context.setTimer(command.text, after: command.delay)
    }

    mutating func fire(_ text: String, in context: inout Context) { context.request(text) }
}

@main
extension Reminders: NodeProgram {
    static let commands: [any ParsableCommand.Type] = [Add.self]

    static func configure(options: inout NodeOptions<Reminders>, node: inout Configuration) {
        options.clients.allowCommands()
    }

    /// Logs each reminder. Your mail or webhook takes this place, and uses the id to ignore a repetition.
    static func run(on node: RaftNode<Reminders>) async throws {
        let logger = Logger(label: "reminders")
        try await node.performEffects { text, id in logger.info("reminder \(id): \(text)") }
    }
}

struct Add: AsyncParsableCommand {
    static let configuration = CommandConfiguration(abstract: "Set a reminder.")

    @Argument var text: String
    @Option(help: "The delay in seconds.") var after = 60

    func run() async throws {
        try await withClusterClient(Reminders.self) { reminders in
            try await reminders.write(.init(text: text, delay: .seconds(after)))
        }
    }
}
