internal import ArgumentParser
internal import Raft
internal import RaftClient

struct MemberAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add",
        abstract: "Add a node as a learner.",
        discussion: """
            Start the node with `raft serve --join` and an empty data directory. Its id must be new, or that of a removed \
            member. The node receives the log, but has no vote until `raft member promote` or, with --promote, until it has \
            caught up and is steady. Adding an existing member has no effect, except that --zone sets its zone. If the node is \
            added, but --zone fails or --wait times out, the exit code is 5.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The node's id.", transform: { try NodeArgument(parsing: $0) }) var node: NodeArgument
    @Argument(help: "The address at which the other members reach it: host:port.") var address: String
    @Flag(help: "Wait until the node has caught up and can be promoted. Raise --timeout to allow for that.")
    var wait = false
    @Flag(
        inversion: .prefixedNo,
        help: """
            Promote the node automatically once it has caught up and is steady. Default: the leader's setting, `raft serve \
            --promote-learners`.
            """)
    var promote: Bool?
    @Option(
        help: "The node's zone, such as paris. Default: the one it is started with, `raft serve --zone`.",
        transform: { try ZoneArgument.parse($0) })
    var zone: String?
    @OptionGroup var options: MemberChangeOptions

    func run() async throws {
        try MembersArgument.checkAddress(address, "address")
        let request = ConfigurationRequest.membership(.add(node.id, address: address, promotedWhenReady: promote))
        guard let zone else { return try await options.make(request, waiting: wait) }
        try await options.make(request, waiting: wait) { client in
            let deadline = ContinuousClock.now + options.client.timeout.duration
            func timeLeft() -> Duration { max(deadline - .now, .milliseconds(1)) }
            do {
                try await client.change(request, ifUnchangedSince: options.ifEntry?.id, timeout: timeLeft())
            } catch let error as RaftClientError where error.code == .outcomeUnknown {
                // As a `Failure`, because `CatchUp` would go on waiting and succeed without the zone.
                throw Failure(.unknown, error.message)
            }
            // The zone is set before the wait, which may take minutes and may time out.
            do throws(RaftClientError) {
                try await client.setZone(of: node.id, to: zone, timeout: timeLeft())
            } catch {
                let outcome = error.code == .outcomeUnknown ? "may not be" : "is not"
                throw Failure(
                    .unknown,
                    "node \(node.id) was added, but its zone \(outcome) set; to set it, run `raft member zone \(node.id) \(zone)`: \(error.message)"
                )
            }
            if wait { try await client.change(request, waiting: true, timeout: timeLeft()) }
        }
    }
}
