struct MemberDemote: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demote",
        abstract: "Turn a voter into a learner, which has no vote.",
        discussion: """
            The leader can be demoted too: it leads until the change is committed, then another voter is elected.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The voter's id.", transform: { try NodeArgument(parsing: $0) }) var node: NodeArgument
    @OptionGroup var options: VoterChangeOptions

    func run() async throws {
        try await options.make(.demote(node.id))
    }
}
