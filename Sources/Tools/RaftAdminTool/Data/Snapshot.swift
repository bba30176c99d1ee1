internal import RaftStorage

struct Snapshot<Server: ServerData>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "snapshot", abstract: "Create, send, save, restore and inspect snapshots.",
            discussion: """
                A snapshot contains the whole state at one log entry. Nodes create snapshots automatically as their logs grow, \
                and then delete the entries that a snapshot covers.
                """,
            subcommands: [
                SnapshotTrigger.self, SnapshotPush.self, SnapshotSave.self, SnapshotRestore<Server>.self,
                SnapshotInspect<Server>.self,
            ])
    }

}

struct SnapshotTrigger: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "trigger",
        abstract: "Make nodes create a snapshot of their current state.",
        discussion: """
            Returns once the snapshots are durable. A node whose latest snapshot is up to date does not create another. All \
            nodes are asked, even if one fails. The exit code is 0 if every node has a snapshot, the common code if all \
            failed for the same reason, and 1 otherwise.

            \(Failure.exitCodeHelp)
            """)

    @Option(
        help: ArgumentHelp(
            "Ask only this node; may be given more than once. Default: all endpoints in the context file.",
            valueName: "host:port"))
    var endpoint: [String] = []

    @OptionGroup var options: AdminOptions

    func run() async throws {
        let answers = try await options.withAdmin { client, context in
            let timeout = options.timeout.duration
            let isForMembers = endpoint.isEmpty && options.group != nil
            let replies = await client.askEach(endpoint.isEmpty ? context.endpoints : endpoint) { node in
                let built = try await client.triggerSnapshot(onceServing: node, timeout: timeout)
                return Reply(snapshot: built, status: isForMembers ? try? await client.status(of: node) : nil)
            }
            let relevant = isForMembers ? Self.withoutBystanders(replies) : replies
            return relevant.map { Answer($0.endpoint, $0.result.map(\.snapshot)) }
        }
        let text = options.output == .table ? Self.table(answers) : Self.json(answers).text + "\n"
        try Console.out(text, orExitWith: .unwritten)
        if let failure = Self.failure(answers) { throw failure }
    }

    typealias Answer = (endpoint: String, result: Result<SnapshotSummary, RaftClientError>)

    struct Reply {
        var snapshot: SnapshotSummary
        var status: MemberStatus?
    }

    /// Leaves out the hosts that are not members of the group. They may be down, or be removing a replica that has moved.
    static func withoutBystanders(
        _ replies: [(endpoint: String, result: Result<Reply, RaftClientError>)]
    ) -> [(endpoint: String, result: Result<Reply, RaftClientError>)] {
        let statuses = replies.compactMap { try? $0.result.get().status }
        let members = Set(Status.newest(of: statuses)?.members.map(\.id) ?? [])
        if !members.isEmpty, members.isSubset(of: statuses.map(\.id)) {
            return replies.filter { (try? $0.result.get().status?.id).map(members.contains) ?? false }
        }
        // A failure names no host, so any of them may come from the member that is missing.
        let replicas = replies.filter { $0.result.failure.map(Status.isWithoutReplica) != true }
        return replicas.isEmpty ? replies : replicas
    }

    private static func table(_ answers: [Answer]) -> String {
        var table = Table(["ENDPOINT", "THROUGH", "BYTES", "ID"])
        for (endpoint, result) in answers {
            switch result {
            case .success(let built):
                table.add([endpoint, "\(built.last)", "\(built.byteCount)", "\(built.id)"].map { .init($0) })
            case .failure: table.add([.init(endpoint), .init("failed", .red)])
            }
        }
        return table.text(color: Console.usesColor)
    }

    static func json(_ answers: [Answer]) -> JSON {
        .array(
            answers.map { endpoint, result in
                switch result {
                case .success(let built): .object([.init("endpoint", .string(endpoint))] + built.fields)
                case .failure(let error):
                    .object([.init("endpoint", .string(endpoint)), .init("error", .string(error.message))])
                }
            })
    }

    /// The combined failure of the nodes that have no snapshot; nil if every node has one.
    static func failure(_ answers: [Answer]) -> Failure? {
        let failures = answers.compactMap(\.result.failure).map { Failure($0) }
        guard let first = failures.first else { return nil }
        let isAlike = failures.count == answers.count && failures.allSatisfy { $0.code == first.code }
        return Failure(isAlike ? first.code : .refused, failures.map(\.message).joined(separator: "\n"))
    }
}

struct SnapshotPush: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "push",
        abstract: "Make the leader send a snapshot to one member or to all.",
        discussion: """
            The snapshot includes everything that the leader has applied when it gets the request. The command returns once \
            each of these members has the snapshot or a newer state. After --timeout the transfer continues in the \
            background.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: ArgumentHelp("The member's id. Default: every member but the leader.", valueName: "id"))
    var peer: UInt64?

    @OptionGroup var options: AdminOptions

    func validate() throws {
        if peer == 0 { throw ValidationError("node id 0; ids begin at 1") }
    }

    func run() async throws {
        let snapshot = try await options.withAdmin { client, _ in
            try await client.pushSnapshot(to: peer.map { NodeID($0) }, timeout: options.timeout.duration)
        }
        switch options.output {
        case .table:
            try Console.out(
                "sent through \(snapshot.last) (\(snapshot.byteCount) bytes, snapshot \(snapshot.id))\n",
                orExitWith: .unwritten)
        case .json: try Console.out(JSON.object(snapshot.fields).text + "\n", orExitWith: .unwritten)
        }
    }
}

extension SnapshotSummary {
    var fields: [JSON.Field] {
        [
            .init("id", .string("\(id)")), .init("index", .number(last.index.rawValue)),
            .init("term", .number(last.term.rawValue)), .init("bytes", .number(byteCount)),
        ]
    }
}
