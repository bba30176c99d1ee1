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
                .unavailable, "no node reports its users; that needs a server of release 0.4.0 that has caught up")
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

extension ClusterStatus {
    /// The report of the node with the newest state, with the most watches that each user has at one node.
    var permissions: AccessReport? {
        let reports = nodes.compactMap(\.status).filter { !$0.isRemoved }.sorted { $0.applied > $1.applied }
            .compactMap { try? AccessReport(decoding: $0.activity?.encodedPermissions[...] ?? []) }
        guard var report = reports.first else { return nil }
        let watches = Dictionary(
            reports.flatMap(\.users).map { ($0.name, $0.use[.watches] ?? 0) }, uniquingKeysWith: max)
        for (at, user) in report.users.enumerated() { report.users[at].use[.watches] = watches[user.name] }
        return report
    }
}

extension AccessReport {
    var notes: [String] {
        let limited = isEnforced ? users.filter { !$0.exhausted.isEmpty } : []
        let lines = limited.prefix(10).map { user in
            "user \(user.name) is at its limit: "
                + user.exhausted.map { user.text(of: $0) + ($0 == .bytes ? "" : " \($0.name)") }.joined(separator: ", ")
        }
        let restCount = limited.count - lines.count
        return ["permissions are \(state)"] + lines
            + (restCount > 0 ? ["\(restCount) more are at a limit; `raft auth usage` shows them"] : [])
    }

    var stateFields: [JSON.Field] {
        [.init("enabled", .bool(isEnforced)), .init("userCount", .number(UInt64(userCount)))]
    }

    var json: JSON {
        let users = users.map {
            JSON.object([.init("name", .string($0.name)), .init("use", $0.use.json), .init("limits", $0.limits.json)])
        }
        return .object(stateFields + [.init("users", .array(users))])
    }
}

extension AccessReport.User {
    fileprivate func text(of resource: UserResource) -> String {
        [use[resource] ?? 0, limits[resource]].compactMap { $0 }.map { amount in
            resource != .bytes ? "\(amount)" : amount < 1024 ? "\(amount) B" : SpaceView.size(amount)
        }.joined(separator: " of ")
    }
}

extension UserAmounts {
    var json: JSON { .object(UserResource.allCases.map { .init($0.name, .number(self[$0])) }) }
}
