internal import ArgumentParser
internal import Raft
internal import RaftClient
internal import RaftKeyValueModel
internal import RaftTransport

struct AuthUsage: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "usage", abstract: "Show what each user has, and its limits.",
        discussion: """
            BYTES are all keys that the user may write, and its leases. WATCHES are those at the node where it has the most. \
            Needs no leader.

            \(Failure.exitCodeHelp)
            """)

    @OptionGroup var options: ClientOptions

    func run() async throws {
        let status = try await options.withClient(.admin) { try await Status.gather($0, $1) }
        guard let report = status.permissions else {
            throw Failure(
                .unavailable, "no node reports its users; that needs a server that has caught up")
        }
        try Console.out(options.output == .json ? report.json.text + "\n" : Self.text(report))
    }

    static func text(_ report: AccessReport) -> String {
        var rows = [["USER"] + UserResource.allCases.map { $0.name.uppercased() }]
        rows += report.users.map { [$0.name] + UserResource.allCases.map($0.text(of:)) }
        let restCount = report.userCount - report.users.count
        return "permissions are \(report.state)\n" + (rows.count > 1 ? Table(rows: rows).text(color: false) : "")
            + (restCount > 0 ? "and \(restCount) smaller users\n" : "")
    }
}
