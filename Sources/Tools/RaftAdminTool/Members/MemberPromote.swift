struct MemberPromote: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "promote",
        abstract: "Turn a learner into a voter.",
        discussion: """
            Refused while the learner lags or cannot be reached, because it would count as a failed voter. With --when-ready, \
            the leader promotes it automatically once it has caught up and is steady (`raft serve --steady-after`); \
            --no-when-ready cancels that.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The learner's id.", transform: { try NodeArgument(parsing: $0) }) var node: NodeArgument
    @Flag(inversion: .prefixedNo, help: "Promote the learner later, once it is ready.") var whenReady: Bool?
    @OptionGroup var options: VoterChangeOptions

    func run() async throws {
        try await options.make(whenReady.map { .promoteWhenReady(node.id, $0) } ?? .promote(node.id))
    }
}
