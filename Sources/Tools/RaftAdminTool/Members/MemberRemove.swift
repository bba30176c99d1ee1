struct MemberRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove",
        abstract: "Remove a member, running or not.",
        discussion: """
            A running member learns of its removal and can then be stopped. Its id can be added again, with an empty data \
            directory. The removal is refused if no majority of the remaining voters answers: so you can remove a failed \
            member, but not by mistake a healthy one that the quorum needs. The same holds for the zones that `raft member \
            copies` asks for.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The member's id.", transform: { try NodeArgument(parsing: $0) }) var node: NodeArgument
    @OptionGroup var options: VoterChangeOptions

    func run() async throws {
        try await options.make(.remove(node.id))
    }
}
