struct HeldAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Hold all messages, queries, timers or effects of one name.",
        discussion: """
            Clients are refused, and accepted work waits, as after traps for three actors. The hold outlasts releases, and \
            ends only with `raft held retry`. The name is not checked.

            \(Failure.exitCodeHelp)
            """)

    enum Kind: String, CaseIterable, ExpressibleByArgument {
        case message, query, timer, effect

        /// `raft held list` calls a message a command.
        init?(argument: String) { self.init(rawValue: argument == "command" ? "message" : argument) }

        var activity: TrapSubject.Activity {
            switch self {
            case .message: .command
            case .query: .query
            case .timer: .timer
            case .effect: .effect
            }
        }
    }

    @Argument(help: "What to hold.") var kind: Kind
    @Argument(help: "Its name. For actors it begins with their kind, as in account/redeem.") var name: String
    @OptionGroup var options: ClientOptions

    func validate() throws {
        guard !name.isEmpty else { throw ValidationError("the name is empty") }
    }

    func run() async throws {
        let id = Trap.id(of: TrapSubject(kind.activity, name: name, because: ""), in: "")
        let table = try await HeldTable(options, asking: HeldRequest(holding: kind.activity, named: name))
        guard let row = table.rows.first(where: { $0.item.id == id }) else {
            throw Failure(
                .refused, "no member has taken the hold; only programs and hosts can hold work\(table.absence)")
        }
        try Group.say(
            "the members \(row.nodes) hold \(kind) \(ByteText.legible(name)), with the id \(id)\(table.absence)",
            options)
    }
}
