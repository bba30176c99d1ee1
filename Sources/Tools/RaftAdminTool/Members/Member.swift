struct Member: ParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Show and change the members of the cluster.",
        discussion: """
            To add a node, start it with `raft serve --join` and run `raft member add`. It joins as a learner without a \
            vote, catches up, and is then promoted to a voter. Changes need an admin certificate and a leader. Each command \
            waits for a change in progress, and returns once its own change is committed.
            """,
        subcommands: [
            MemberList.self, MemberMayStop.self, MemberAdd.self, MemberPromote.self, MemberDemote.self,
            MemberRemove.self,
            MemberReplace.self, MemberMove.self, MemberZone.self, MemberCopies.self, MemberLeases.self,
        ])
}

/// The options of every command that changes the members.
struct MemberChangeOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Make the change only if the members are still those of this log entry, as printed by `raft member list`, such as 41@3.",
            valueName: "index@term"), transform: { try EntryArgument(parsing: $0) })
    var ifEntry: EntryArgument?

    @OptionGroup var client: AdminOptions

    /// Makes the change, and prints the resulting members.
    func make(_ request: MembershipRequest, waiting: Bool = false, forced: Bool = false) async throws {
        try await make(.membership(request), waiting: waiting, forced: forced)
    }

    func make(_ request: ConfigurationRequest, waiting: Bool = false, forced: Bool = false) async throws {
        try await make(request, waiting: waiting) { client, context in
            if !forced, let change = request.membership {
                try await SuccessorCheck(request: change, options: self.client).run(client, context)
            }
            try await client.change(
                request, waiting: waiting, forced: forced, ifUnchangedSince: ifEntry?.id,
                timeout: self.client.timeout.duration)
        }
    }

    /// Makes the change with the calls in `send`, and prints the resulting members.
    func make(
        _ request: ConfigurationRequest, waiting: Bool, send: (AdminClient, ClusterContext) async throws -> Void
    ) async throws {
        let catchUp = waiting ? CatchUp(request) : nil
        let awaited = catchUp.map { "node \($0.node) to be added and to catch up" }
        let result = try await client.withAdmin(awaited: awaited) { client, context in
            let deadline = ContinuousClock.now + self.client.timeout.duration
            do {
                try await send(client, context)
            } catch let error as RaftClientError {
                guard let catchUp else { throw error }
                try await catchUp.resume(after: error, until: deadline, client, context)
            }
            // The change is committed. It has succeeded even if no node answers this request.
            return try? await Self.members(after: request, waiting, client, context)
        }
        guard let (members, warnings) = result else { return }
        switch client.output {
        case .table:
            let moved: NodeID? = if case .membership(.changeAddress(let id, _)) = request { id } else { nil }
            let notes = (members.policyNotes + members.problems(besides: moved)).map { "\($0)\n" }.joined()
            try Console.out(members.table.text(color: Console.usesColor) + notes, orExitWith: .unwritten)
        case .json: try Console.out(members.json.text + "\n", orExitWith: .unwritten)
        }
        for warning in warnings { Console.error(warning) }
    }
}

extension MemberChangeOptions {
    /// The leader reports its peers once per heartbeat, so its first report may be from before a new member caught up.
    /// And a leader that has lost its vote hands over only after it has answered.
    private static func members(
        after request: ConfigurationRequest, _ waiting: Bool, _ client: some ClusterAdministration,
        _ context: ClusterContext
    ) async throws -> (members: MemberView, warnings: [String]) {
        client.budget?.allowReport()
        var status = try await Status.gatherOnce(client, context)
        let added: NodeID? = if case .add(let id, _, _)? = request.membership { id } else { nil }
        func isSettled(_ members: MemberView) -> Bool {
            members.rows.contains { $0.isLeader && $0.isVoter } && members.rows.hasLeaderReport
                && !(waiting && members.rows.contains { $0.id == added?.rawValue && $0.lag == nil })
        }
        let end = ContinuousClock.now + MemberView.reportTimeout
        while !isSettled(MemberView(status)), ContinuousClock.now < end, client.hasTime(.seconds(1)) {
            try await Task.sleep(for: .milliseconds(50))
            status = try await Status.gatherOnce(client, context)
        }
        guard added != nil else { return (MemberView(status), []) }
        // The leader may reach a member that is added again at its earlier address, which hides a mistyped one.
        return (MemberView(status), await AddressCheck.warnings(status, client))
    }
}

/// The options of every command that changes the voters.
struct VoterChangeOptions: ParsableArguments {
    @Flag(
        help: """
            Make the change even if no majority of the new voters answers, or too few zones for `raft member copies`, or \
            if the leader leaves and too few of the new voters reach each other. Without this flag such a change is \
            refused, because writes could stop. If the new voters stay silent, the leader reverts the change. If the \
            zones do, writes wait for them.
            """)
    var force = false

    @OptionGroup var change: MemberChangeOptions

    func make(_ request: MembershipRequest) async throws { try await change.make(request, forced: force) }
}

/// The options of every command that changes which zones must hold a write.
struct ZoneChangeOptions: ParsableArguments {
    @Flag(
        help: """
            Make the change even if too few zones answer for the copies of each write. Writes then wait for them. Without \
            this flag such a change is refused.
            """)
    var force = false

    @OptionGroup var change: MemberChangeOptions

    func make(_ request: ConfigurationRequest) async throws { try await change.make(request, forced: force) }
}

/// A log entry's index and term on the command line, such as `41@3`.
struct EntryArgument: Hashable {
    let id: LogID

    /// - Throws: a description of what is wrong with `text`.
    init(parsing text: String) throws(ArgumentProblem) {
        let parts = text.split(separator: "@", omittingEmptySubsequences: false)
        guard parts.count == 2, let index = UInt64(parts[0]), let term = UInt64(parts[1]), index > 0 else {
            throw ArgumentProblem(
                "\"\(text)\" is not a log entry; write index@term as `raft member list` prints it, such as 41@3")
        }
        id = LogID(term: Term(term), index: LogIndex(index))
    }
}

/// A node id on the command line.
struct NodeArgument: Hashable {
    let id: NodeID

    /// - Throws: a description of what is wrong with `text`.
    init(parsing text: String) throws(ArgumentProblem) {
        guard let number = UInt64(text), number > 0 else {
            throw ArgumentProblem(
                "\"\(text)\" is not a node id; write a whole number above 0, as `raft member list` prints it")
        }
        id = NodeID(number)
    }
}

extension MembersArgument {
    /// Parses a list of node ids, such as `4,5,6`.
    static func ids(_ text: String) throws(Failure) -> [NodeID] {
        var ids: [NodeID] = []
        for part in parts(text) {
            guard let number = UInt64(part), number > 0, !ids.contains(NodeID(number)) else {
                throw Failure(.usage, "\"\(part)\" in \"\(text)\": write each voter's id once, such as 4,5,6")
            }
            ids.append(NodeID(number))
        }
        return ids
    }

    /// The options with which a node listens at its address.
    static func listenOptions(_ text: String?) -> String {
        let address = MemberAddress(text ?? "")
        return "--listen \(address.client)" + (address.peer.map { " --peer-listen \($0)" } ?? "")
    }
}
