struct MemberReplace: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "replace",
        abstract: "Replace the whole set of voters in one change.",
        discussion: """
            Exactly the named members become voters. Learners among them must have caught up. All other members are removed, \
            or become learners with --keep. While such a change is in progress, --redirect completes it with different \
            voters. Redirecting to the old voters cancels the change, even if too few of the new voters answer.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: ArgumentHelp("The ids of the new voters, such as 4,5,6.", valueName: "ids")) var voters: String
    @Flag(help: "Keep the members that lose their vote as learners.") var keep = false
    @Flag(help: "Complete the change in progress with these voters instead.") var redirect = false
    @OptionGroup var options: VoterChangeOptions

    func run() async throws {
        let voters = try MembersArgument.ids(voters)
        if redirect, keep { throw Failure(.usage, "--redirect and --keep exclude each other; give one of them") }
        try await options.make(
            redirect ? .redirect(to: voters) : .replaceVoters(voters, keepingOthers: keep))
    }
}
