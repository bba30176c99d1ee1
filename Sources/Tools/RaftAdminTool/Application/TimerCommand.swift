struct TimerCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "timer", abstract: "List, drop and resume the timers of an application.",
        subcommands: [TimerList.self, TimerDrop.self, TimerResume.self])
}

struct TimerList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the timers in the order of their times.",
        discussion: """
            Held timers come first. They were due in an entry that was skipped, and wait until you drop or resume them.

            \(Failure.exitCodeHelp)
            """)

    @OptionGroup var listing: AgendaListing

    func run() async throws { try await listing.show(effects: false) }
}

struct TimerDrop: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drop", abstract: "Remove a timer without firing it.",
        discussion: """
            The application is not told.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The timer, as `raft timer list` names it.") var id: String
    @OptionGroup var options: AdminOptions

    func run() async throws { try await options.repair(.init(.dropTimer, id: id), saying: "dropped timer \(id)") }
}

struct TimerResume: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "resume", abstract: "Fire a timer that is held.",
        discussion: """
            A timer that still fails stops every member again, so drop that one first, or correct the program.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The timer, as `raft timer list` names it.") var id: String?
    @Flag(help: "Resume all held timers.") var all = false
    @OptionGroup var options: AdminOptions

    func validate() throws {
        guard all == (id == nil) else { throw ValidationError("give either the id of a timer or --all") }
    }

    func run() async throws {
        guard let id else {
            return try await options.repair(.init(.resumeAllTimers), saying: "resumed all held timers")
        }
        try await options.repair(.init(.resumeTimer, id: id), saying: "resumed timer \(id)")
    }
}
