struct MemberMayStop: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "may-stop",
        abstract: "Ask whether a node or a host may be stopped now.",
        discussion: """
            It may if the others can elect a leader and commit without it. Only members that answer, have caught up, have \
            room and reach each other count. A member whose state differs may stop while the others have enough votes; the \
            only member with the matching state may not. For a host, that must hold in each of its groups. \
            The answer reserves nothing, so stop one at a time.

            Exit codes:
              0 it may stop
              1 it may not; the message says why
              2 wrong usage
              3 there is no such member
              4 nobody answers
            """)

    @Argument(help: "The id of the node or the host.", transform: { try NodeArgument(parsing: $0) })
    var id: NodeArgument

    @OptionGroup var options: ClientOptions

    func run() async throws {
        let member = id.id
        let refusal = try await options.withAdmin { try await StopCheck.refusal(ofStopping: [member], $0, $1) }
        if let refusal { throw Failure(.refused, "member \(member) may not stop now: \(refusal)") }
        try Group.say("member \(member) may stop", options)
    }
}
