internal import RaftStorage

struct LogSkip<Server: ServerData>: ParsableCommand {
    static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "skip",
            abstract: "Skip a log entry that no member can apply.",
            discussion: """
                Use this only for a command that no version of raft, or of the program with its own state machine, can read or apply. Every node that reaches such an entry \
                stops, also after each restart, and names the entry. First try the version that wrote it, or a later one.

                Stop all members, run this command on the data directory of each, and start them again. The skipped command has \
                no effect, so an acknowledged write is lost if any member has ever applied it. The command is refused if the member has already \
                applied the entry, because the members' states would then differ for good. For a program's own state machine, \
                it can tell that only from the snapshots.

                \(Failure.exitCodeHelp)
                """)
    }

    @Argument(
        help: ArgumentHelp("The entry, as named in the node's error message, such as 5021@8.", valueName: "index@term"),
        transform: { try EntryArgument(parsing: $0) })
    var entry: EntryArgument
    @Option(help: ArgumentHelp("The node's data directory.", valueName: "dir")) var data: String
    @Option(help: ArgumentHelp("The group, if the directory is a host's.", valueName: "name")) var group: String?

    func run() throws {
        let isKeyValue = group == nil && Server.isKeyValue(directory: data)
        let (node, left) = try skip(isKeyValue)
        try Console.out(
            "node \(node) skips entry \(entry.id): \(EntryView(left, server: isKeyValue ? Server.self : nil).text)\nrun this command for every other member before you start any of them\n"
        )
        Console.error(
            "if any member has ever applied this entry, its caller may have been answered, and skipping it loses that acknowledged write"
        )
    }

    private func skip(_ isKeyValue: Bool) throws(Failure) -> (NodeID, Entry) {
        do throws(RaftError) {
            let log = try OfflineLog(data, passesCoveredDamage: group == nil)
            defer { log.close() }
            if let group { return (log.identity.node, try log.replica(of: group).skip(entry.id)) }
            let applied = isKeyValue ? try Server.lastApplied(inState: log.path + "/state") : nil
            return (log.identity.node, try log.skip(entry.id, applied: applied))
        } catch {
            throw Failure(error)
        }
    }
}
