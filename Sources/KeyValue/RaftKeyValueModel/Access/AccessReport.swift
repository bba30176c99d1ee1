package import Raft

/// Whether permissions are enabled in a state, and what its users have at one node.
package struct AccessReport: Hashable, Sendable {
    package struct User: Hashable, Sendable {
        package let name: String
        package var use: UserAmounts
        package let limits: UserAmounts

        package init(_ name: String, use: UserAmounts, limits: UserAmounts) {
            self.name = name
            self.use = use
            self.limits = limits
        }

        package var exhausted: [UserResource] {
            UserResource.allCases.filter { use[$0] ?? 0 >= limits[$0] ?? .max }
        }
    }

    /// Older clients decode a status of at most 1 MiB.
    package static let maximumUserCount = 5000

    package let isEnforced: Bool
    package let userCount: Int
    /// Sorted by name. Of too many users, those at a limit and then the largest are kept.
    package var users: [User] = []

    package init(_ rules: AccessRules) { (isEnforced, userCount) = (rules.isEnforced, rules.users.count) }

    package init(_ rules: AccessRules, use: (_ user: String) -> UserAmounts) {
        self.init(rules)
        users = rules.users.map { User($0.key, use: use($0.key), limits: $0.value.limits) }
        if users.count > Self.maximumUserCount {
            let ranked = users.map { (rank: ($0.exhausted.count, $0.use[.bytes] ?? 0, $0.name), user: $0) }
            users = ranked.sorted { $0.rank > $1.rank }.prefix(Self.maximumUserCount).map(\.user)
        }
        users.sort { $0.name < $1.name }
    }

    /// Completes "permissions are …".
    package var state: String {
        let users = "\(userCount) user\(userCount == 1 ? "" : "s")"
        if isEnforced { return "enabled, with \(users)" }
        return "disabled: every client may use every key"
            + (userCount == 0 ? "" : "; the rules of \(users) apply only after `raft auth enable`")
    }

    /// `u8 is enforced · u32 count of all users · u32 count, each: bytes name · amounts in use · amounts of the limits`
    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = [isEnforced ? 1 : 0]
        bytes.put(UInt32(clamping: userCount))
        bytes.put(UInt32(users.count))
        for user in users {
            bytes.put(counted: Array(user.name.utf8))
            bytes.put(amounts: user.use)
            bytes.put(amounts: user.limits)
        }
        return bytes
    }

    /// Ignores what a later release appends.
    package init(decoding bytes: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(bytes, of: "report of permissions")
        isEnforced = try rest.takeFlag()
        userCount = Int(try rest.take(UInt32.self))
        for _ in 0..<(try rest.take(UInt32.self)) {
            let name = String(decoding: try rest.takeCounted(), as: UTF8.self)
            users.append(User(name, use: try rest.takeAmounts(), limits: try rest.takeAmounts()))
        }
    }
}
