struct MemberZone: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "zone",
        abstract: "Say in which data center, rack or cloud zone a member is.",
        discussion: """
            The cluster records the zone with which a member first starts (--zone or Configuration.zone). This command \
            replaces it, also for later starts. A member whose setting changes to another zone counts for none until \
            you confirm that here. Entries and reads stay within a zone where possible, and `raft member copies` and \
            `raft leader zone` use it. The groups of a host follow its --zone, so correct that and restart the host.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The member's id.", transform: { try NodeArgument(parsing: $0) }) var node: NodeArgument
    @Argument(
        help: "The name of the zone, such as paris. Without it, the one that the member was started with, if any.",
        transform: { try ZoneArgument.parse($0) })
    var zone: String?
    @OptionGroup var options: ZoneChangeOptions

    func run() async throws {
        try await options.make(.zone(node.id, zone))
        guard zone == nil || options.change.client.group != nil else { return }
        Console.error(
            "if node \(node.id) was started with --zone, it returns to that zone when it next answers the leader")
    }
}

struct MemberCopies: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "copies",
        abstract: "Set in how many zones a write must be on disk before it is acknowledged.",
        discussion: """
            With 2, no acknowledged write is lost with a whole zone, even if a majority of the voters was there. Writes then \
            wait for another zone, and stop while none can be reached. The default is 1: a majority of the voters, wherever \
            they are. A witness, and a member without a recorded zone, count for no zone.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The number of zones.") var zones: Int
    @Flag(help: "On hosts: change every group. --timeout applies to each. After a failure, repeat the command.")
    var allGroups = false
    @OptionGroup var options: ZoneChangeOptions

    func validate() throws {
        guard (1...255).contains(zones) else { throw ValidationError("\(zones) zones: must be 1 to 255") }
        if allGroups, options.change.client.group != nil || options.change.ifEntry != nil {
            throw ValidationError("--group and --if-entry are for one group; leave them out, or --all-groups")
        }
    }

    func run() async throws {
        guard allGroups else { return try await options.make(.durableZones(zones)) }
        try await ServiceCopies(zoneCount: zones, isForced: options.force, options: options.change.client.client).run()
    }
}
