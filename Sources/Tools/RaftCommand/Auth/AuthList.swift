internal import ArgumentParser
internal import RaftClient
internal import RaftKeyValueModel
internal import RaftTransport

struct AuthList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "Show the rules of all users, and whether they apply.",
        discussion: """
            Roles are those of `etcdctl role`. They count for the keys that have none of the user's own prefixes.

            \(Failure.exitCodeHelp)
            """)

    @OptionGroup var options: ClientOptions

    func run() async throws {
        let rules = try await options.withClient(.admin) { client, _ in try await client.accessRules() }
        try Console.out(options.output == .json ? Self.json(rules).text + "\n" : Self.text(rules))
    }

    static func text(_ rules: AccessRules) -> String {
        var rows = [["USER", "ACCESS", "ROLE", "KEYS"]]
        func add(_ user: String, role: String) {
            let permissions = role == AccessRules.rootRole ? [.init(KeyRange(), .readWrite)] : rules.roles[role] ?? []
            rows += permissions.map { [user, $0.access.name, role, $0.range.shown] }
            if permissions.isEmpty { rows.append([user, "-", role, "-"]) }
        }
        for (name, user) in rules.users.sorted(by: { $0.key < $1.key }) {
            rows += user.sortedPrefixes.map { [name, $0.value.name, "-", KeyRange(prefix: $0.key).shown] }
            for role in user.roles.sorted() { add(name, role: role) }
            if user.prefixes.isEmpty, user.roles.isEmpty { rows.append([name, "-", "-", "-"]) }
        }
        for role in Set(rules.roles.keys).subtracting(rules.users.values.flatMap(\.roles)).sorted() {
            add("-", role: role)
        }
        return state(rules) + "\n" + (rows.count > 1 ? Table(rows: rows).text(color: false) : "")
    }

    private static func state(_ rules: AccessRules) -> String {
        if rules.isEnforced { return "permissions are enabled" }
        if rules.confinedUsers.isEmpty { return "permissions are disabled: every client may use every key" }
        let names = rules.confinedUsers.sorted().joined(separator: ", ")
        return "permissions are in force for \(names): every other client may use every key"
    }

    static func json(_ rules: AccessRules) -> JSON {
        let users = rules.users.sorted { $0.key < $1.key }.map { name, user -> JSON in
            let prefixes = user.sortedPrefixes.map {
                JSON.object([JSON.bytes("prefix", $0.key), .init("access", .string($0.value.name))])
            }
            return .object([
                .init("name", .string(name)), .init("prefixes", .array(prefixes)),
                .init("roles", .array(user.roles.sorted().map { .string($0) })),
                .init("limits", user.limits.json),
            ])
        }
        let roles = rules.roles.sorted { $0.key < $1.key }.map { name, permissions -> JSON in
            let ranges = permissions.map { permission -> JSON in
                let end = permission.range.upTo.map { JSON.bytes("upTo", $0) } ?? .init("upTo", .null)
                return .object([
                    JSON.bytes("from", permission.range.from), end, .init("access", .string(permission.access.name)),
                ])
            }
            return .object([.init("name", .string(name)), .init("permissions", .array(ranges))])
        }
        return .object([
            .init("enabled", .bool(rules.isEnforced)), .init("users", .array(users)), .init("roles", .array(roles)),
            .init("confined", .array(rules.confinedUsers.sorted().map { .string($0) })),
        ])
    }
}
