struct HeldCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "held", abstract: "List, retry and drop what is held after a trap in the program.",
        subcommands: [HeldList.self, HeldAdd.self, HeldRetry.self, HeldDrop.self])
}

struct HeldList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List what is held or hangs, in all groups.",
        discussion: """
            It asks every node or host, and needs no leader.

            \(Failure.exitCodeHelp)
            """)

    @OptionGroup var options: ClientOptions

    func run() async throws {
        let table = try await HeldTable(options)
        try Console.out(options.output == .json ? table.json.text + "\n" : table.text, orExitWith: .unwritten)
    }
}

struct HeldRetry: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "retry", abstract: "End a hold, so that the code runs again.",
        discussion: """
            A held effect, timer or entry is tried again. Refused commands and queries are accepted again, but a command that \
            was passed over is not repeated. If the cause is still there, the program traps again.

            Replies and undelivered messages of actors that arrive during a hold are kept, also when it ends. Once all members \
            can apply them, `raft held retry replies` delivers those of all groups.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The hold, as `raft held list` names it, or `replies`.") var id: String
    @OptionGroup var options: ClientOptions

    func run() async throws {
        if id == HeldTable.replies { return try await HeldTable.repairReplies(.retryReplies, "resumed", options) }
        let item = try await HeldTable(options).item(id)
        // First, because the timer may trap at once, and that hold must stay.
        let absence = try await HeldTable(options, releasing: id).absence
        if item.kind == "timer", !item.key.isEmpty {
            try await HeldTable.repair(.init(.resumeTimer, id: item.key), in: item.group, options)
        }
        try Group.say("ended the hold \(id)" + absence, options)
    }
}

struct HeldDrop: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drop", abstract: "Give up on a held effect or timer, or on kept replies.",
        discussion: """
            The application is not told. `raft held drop replies` gives up on the replies and undelivered messages of actors \
            that all groups keep.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The hold, as `raft held list` names it, or `replies`.") var id: String
    @OptionGroup var options: ClientOptions

    func run() async throws {
        if id == HeldTable.replies { return try await HeldTable.repairReplies(.dropReplies, "dropped", options) }
        let item = try await HeldTable(options).item(id)
        guard item.kind == "effect" || item.kind == "timer" else {
            throw Failure(
                .refused,
                "\(id) is no effect or timer; `raft held retry \(id)` ends the hold, and `raft held drop replies` drops the replies that it has kept"
            )
        }
        try await HeldTable.repair(
            .init(item.kind == "timer" ? .dropTimer : .dropEffect, id: item.key), in: item.group, options)
        try Group.say(
            "dropped \(item.kind) \(item.key)" + (try await HeldTable(options, releasing: id).absence), options)
    }
}
