struct MemberList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List the members and their progress.",
        discussion: """
            LAG is the number of log entries that a member is behind the leader, or ? if the leader does not know. Also \
            works without a leader, if at least one node answers.

            \(Failure.exitCodeHelp)
            """)

    @OptionGroup var options: AdminOptions

    func run() async throws {
        let (members, warnings) = try await options.withAdmin { client, context in
            let status = try await Status.gather(client, context)
            return (MemberView(status), await AddressCheck.warnings(status, client))
        }
        switch options.output {
        case .table:
            try Console.out(members.table.text(color: Console.usesColor))
            for note in members.notes { try Console.out("\(note)\n") }
        case .json: try Console.out(members.json.text + "\n")
        }
        for warning in warnings { Console.error(warning) }
    }
}
