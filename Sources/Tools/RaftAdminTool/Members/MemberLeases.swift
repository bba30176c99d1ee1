struct MemberLeases: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "leases",
        abstract: "Allow or forbid reads by the leader's lease.",
        discussion: """
            After hearing from a leader, and after a start, voters elect no other leader for the given time, measured by \
            their own clocks. Reads with --lease then need no messages between nodes. They may miss recent writes if a \
            clock is off by more than `raft serve --clock-drift` allows, by default a thousandth.

            \(Failure.exitCodeHelp)
            """)

    @Argument(
        help: ArgumentHelp(
            "The time, such as 900ms; at most the shortest election timeout of any node. 0 forbids leases.",
            valueName: "time"),
        transform: { try LeaseArgument(parsing: $0) })
    var window: LeaseArgument
    @OptionGroup var options: MemberChangeOptions

    func run() async throws {
        try await options.make(.allowLeases(window.duration))
    }
}

/// A duration on the command line, or 0 for none.
struct LeaseArgument: Hashable {
    let duration: Duration?

    /// - Throws: a description of what is wrong with `text`.
    init(parsing text: String) throws(ArgumentProblem) {
        duration = text == "0" ? nil : try TimeArgument(parsing: text).duration
    }
}
