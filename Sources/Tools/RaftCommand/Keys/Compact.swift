internal import ArgumentParser
internal import RaftClient
internal import RaftTransport

struct Compact: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Delete the history of changes up to and including a revision.",
        discussion: """
            The keys themselves do not change. Afterwards no watch can begin at or before that revision. The leader \
            compacts automatically when the history exceeds --history-revisions, --history-bytes or --history-age of \
            `raft serve`.

            \(Failure.exitCodeHelp)
            """)

    @Argument(help: "The last revision whose changes are deleted.") var revision: UInt64
    @OptionGroup var forwarding: ForwardOption
    @OptionGroup var options: ClientOptions

    func run() async throws {
        let through = try await options.withClient(.client, forwarding: forwarding) { client, _ in
            try await client.compact(through: revision)
        }
        switch options.output {
        case .table: try Console.out("compacted through \(through)\n", orExitWith: .unwritten)
        case .json:
            try Console.out(
                JSON.object([.init("compacted", .number(through))]).text + "\n", orExitWith: .unwritten)
        }
    }
}
