struct TimeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "time", abstract: "Repair the time of an application.",
        subcommands: [TimeReset.self])
}

struct TimeReset: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "reset", abstract: "Set the time back to the clocks of a quorum.",
        discussion: """
            Use this when `raft status` says that the time is ahead, and the clocks are right. Each timer keeps its \
            remaining delay. Times in the application's own state stay as they are.

            \(Failure.exitCodeHelp)
            """)

    @Flag(help: "Keep the due times of the timers, for an application that sets them for dates.") var keepDueTimes =
        false
    @OptionGroup var options: AdminOptions

    func run() async throws {
        try await options.repair(
            .init(keepDueTimes ? .resetTimeOnly : .resetTime), saying: "the time follows the clocks again")
    }
}
