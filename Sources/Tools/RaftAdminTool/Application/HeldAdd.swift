struct HeldAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Hold all messages, queries, timers or effects of one name.",
        discussion: """
            Clients are refused, and accepted work waits, as after traps for three actors. The hold outlasts releases, and \
            ends only with `raft held retry`. The name is not checked. Timers need cluster version 5.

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

    /// On hosts, one group stands for all: they rise together, and a hold is urgent.
    private func clusterVersion() async throws -> UInt64 {
        let table = try await options.withAdmin(saysWaiting: false) { try? await GroupTable($0, $1) }
        return try await options.withAdmin(saysWaiting: false, inGroup: table?.rows.first?.replica.group) {
            ClusterVersionView(try await Status.gatherOnce($0, $1)).version
        }
    }

    func run() async throws {
        let needed = ClusterVersion.heldNames.rawValue
        // Traps may keep the members from telling their version, and must not prevent the hold.
        if kind == .timer, let version = try? await clusterVersion(), version < needed {
            throw Failure(
                .refused,
                "holding timers needs cluster version \(needed), and the cluster has version \(version); raise it first (raft cluster version \(needed)). Then no older release of swift-raft can be started on its data"
            )
        }
        let id = Trap.id(of: TrapSubject(kind.activity, name: name, because: ""), in: "")
        let table = try await HeldTable(options, asking: HeldRequest(holding: kind.activity, named: name))
        guard let row = table.rows.first(where: { $0.item.id == id }) else {
            throw Failure(
                .refused, "no member has taken the hold; it needs a program with swift-raft 0.6.0\(table.absence)")
        }
        try Group.say(
            "the members \(row.nodes) hold \(kind) \(ByteText.legible(name)), with the id \(id)\(table.absence)",
            options)
    }
}
