struct HeldAccept: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "accept", abstract: "Go on with one member's state, if no voter has the state that answered.",
        discussion: """
            This gives up acknowledged answers. First try to start the missing member, or the earlier build. The member takes \
            the lead, and the others replace their states with its own. It is refused while a voter that answers matches.

            On a host, it accepts every group in which that host is closed and no leader serves; progress goes to standard \
            error. It prints the plan, and asks you to confirm it with the cluster's name.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The id of the node or the host.", transform: { try NodeArgument(parsing: $0) })
    var node: NodeArgument
    @Flag(help: "Do not ask for confirmation.") var yes = false
    @OptionGroup var options: AdminOptions

    func run() async throws {
        let id = node.id
        let survey = try await options.withAdmin { client, context in
            try await DifferenceSurvey(client, context, isInGroup: options.group != nil)
        }
        let chosen = try survey.groups(toAcceptOn: id)
        for line in survey.plan(toAccept: chosen, on: id) { Console.error(line, prefix: "") }
        if !yes { try Confirmation.ask(for: try options.client.loadContext().cluster) }
        try await options.withAdmin(saysWaiting: false) { client, _ in try await survey.accept(chosen, on: id, client) }
        let names = chosen.compactMap(\.name) + [options.group].compactMap(\.self)
        let place = names.count > 1 ? " in \(names.count) groups" : names.first.map { " in group \($0)" } ?? ""
        try Group.say(
            "accepted the state of \(survey.noun) \(id)\(MemberText.escaped(place)); writes go on once a quorum has copied it",
            options.client)
    }
}
