package import RaftKeyValueModel

extension ClusterStatus {
    /// The report of the node with the newest state, with the most watches that each user has at one node.
    package var permissions: AccessReport? {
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
        let limited = users.filter { (isEnforced || $0.isConfined) && !$0.exhausted.isEmpty }
        let lines = limited.prefix(10).map { user in
            "user \(user.name) is at its limit: "
                + user.exhausted.map { user.text(of: $0) + ($0 == .bytes ? "" : " \($0.name)") }.joined(separator: ", ")
        }
        let restCount = limited.count - lines.count
        return ["permissions are \(state)"] + lines
            + (restCount > 0 ? ["\(restCount) more are at a limit; `raft auth usage` shows them"] : [])
    }

    package var stateFields: [JSON.Field] {
        [
            .init("enabled", .bool(isEnforced)), .init("userCount", .number(UInt64(userCount))),
            .init("confinedCount", .number(UInt64(confinedCount))),
        ]
    }

    package var json: JSON {
        let users = users.map {
            JSON.object([.init("name", .string($0.name)), .init("use", $0.use.json), .init("limits", $0.limits.json)])
        }
        return .object(stateFields + [.init("users", .array(users))])
    }
}

extension AccessReport.User {
    package func text(of resource: UserResource) -> String {
        [use[resource] ?? 0, limits[resource]].compactMap { $0 }.map { amount in
            resource != .bytes ? "\(amount)" : amount < 1024 ? "\(amount) B" : SpaceView.size(amount)
        }.joined(separator: " of ")
    }
}

extension UserAmounts {
    package var json: JSON { .object(UserResource.allCases.map { .init($0.name, .number(self[$0])) }) }
}
