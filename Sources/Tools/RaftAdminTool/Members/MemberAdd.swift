struct MemberAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add",
        abstract: "Add a node as a learner.",
        discussion: """
            Start the node with `serve --join` (in your own program, `members: .join`) and an empty data directory. \
            Its id must be new, or that of a removed member. The node receives the log, but has no vote until `raft \
            member promote` or, with --promote, until it has caught up and is steady. Adding an existing member has no \
            effect, except that --zone sets its zone. If the node is added, but --zone fails or --wait times out, the \
            exit code is 5.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The node's id.", transform: { try NodeArgument(parsing: $0) }) var node: NodeArgument
    @Argument(
        help:
            "The address at which the other members reach it: host:port. With --peer-listen, that for clients, a +, and that for members."
    ) var address: String
    @Flag(help: "Wait until the node has caught up and can be promoted. Raise --timeout to allow for that.")
    var wait = false
    @Flag(
        inversion: .prefixedNo,
        help: """
            Promote the node automatically once it has caught up and is steady. Default: the leader's \
            --promote-learners or Configuration.promotesLearners.
            """)
    var promote: Bool?
    @Option(
        help: "The node's zone, such as paris. Default: its own --zone or Configuration.zone.",
        transform: { try ZoneArgument.parse($0) })
    var zone: String?
    @OptionGroup var options: MemberChangeOptions

    func run() async throws {
        try MembersArgument.checkMemberAddress(address, "address")
        let request = ConfigurationRequest.add(
            node.id, address: address, promotedWhenReady: promote, zone: zone)
        guard let zone else { return try await options.make(request, waiting: wait) }
        try await options.make(request, waiting: wait) { client, _ in
            let deadline = ContinuousClock.now + options.client.timeout.duration
            do {
                try await client.addMember(
                    node.id, at: address, zone: zone, promotedWhenReady: promote,
                    ifUnchangedSince: options.ifEntry?.id, timeout: options.client.timeout.duration)
            } catch let error as RaftClientError where error.code == .outcomeUnknown {
                // As a `Failure`, because `CatchUp` would go on waiting and succeed without the zone.
                throw Failure(.unknown, error.message)
            }
            guard wait else { return }
            try await client.change(request, waiting: true, timeout: max(deadline - .now, .milliseconds(1)))
        }
    }
}
