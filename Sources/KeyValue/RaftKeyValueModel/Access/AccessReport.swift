package import Raft

/// Whether permissions are enabled in a state, and what its users have at one node.
package struct AccessReport: Hashable, Sendable {
    package struct User: Hashable, Sendable {
        package let name: String
        package var use: UserAmounts
        package let limits: UserAmounts
        /// See ``AccessRules/confinedUsers``.
        package var isConfined = false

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
    /// See ``AccessRules/confinedUsers``.
    package private(set) var confinedCount = 0
    /// The number of users whose rules do not apply, unless they are enforced.
    private var waitingCount: Int
    /// Sorted by name. Of too many users, those at a limit and then the largest are kept.
    package var users: [User] = []

    package init(_ rules: AccessRules) {
        isEnforced = rules.isEnforced
        userCount = rules.users.count
        confinedCount = rules.confinedUsers.count
        waitingCount = rules.users.keys.count { !rules.confinedUsers.contains($0) }
    }

    package init(_ rules: AccessRules, use: (_ user: String) -> UserAmounts) {
        self.init(rules)
        users = rules.users.map { name, rule in
            var user = User(name, use: use(name), limits: rule.limits)
            user.isConfined = rules.confinedUsers.contains(name)
            return user
        }
        if users.count > Self.maximumUserCount {
            let ranked = users.map { (rank: ($0.exhausted.count, $0.use[.bytes] ?? 0, $0.name), user: $0) }
            users = ranked.sorted { $0.rank > $1.rank }.prefix(Self.maximumUserCount).map(\.user)
        }
        users.sort { $0.name < $1.name }
    }

    /// Completes "permissions are …".
    package var state: String {
        func counted(_ count: Int) -> String { "\(count) user\(count == 1 ? "" : "s")" }
        if isEnforced { return "enabled, with \(counted(userCount))" }
        let scope =
            confinedCount == 0
            ? "disabled: every client may use every key"
            : "in force for \(counted(confinedCount)): every other client may use every key"
        guard waitingCount > 0 else { return scope }
        return "\(scope); the rules of \(counted(waitingCount)) apply only after `raft auth enable`"
    }

    /// `u8 is enforced · u32 count of all users · u32 count, each: bytes name · amounts in use · amounts of the limits`
    ///
    /// If any user is confined: `u32 count of those · u32 count of the other users · for each listed user: u8 is confined`
    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = [isEnforced ? 1 : 0]
        bytes.put(UInt32(clamping: userCount))
        bytes.put(UInt32(users.count))
        for user in users {
            bytes.put(counted: Array(user.name.utf8))
            bytes.put(amounts: user.use)
            bytes.put(amounts: user.limits)
        }
        guard confinedCount > 0 else { return bytes }
        bytes.put(UInt32(clamping: confinedCount))
        bytes.put(UInt32(clamping: waitingCount))
        for user in users { bytes.append(user.isConfined ? 1 : 0) }
        return bytes
    }

    /// Ignores what a later release appends.
    package init(decoding bytes: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(bytes, of: "report of permissions")
        isEnforced = try rest.takeFlag()
        userCount = Int(try rest.take(UInt32.self))
        waitingCount = userCount
        for _ in 0..<(try rest.take(UInt32.self)) {
            let name = String(decoding: try rest.takeCounted(), as: UTF8.self)
            users.append(User(name, use: try rest.takeAmounts(), limits: try rest.takeAmounts()))
        }
        guard !rest.rest.isEmpty else { return }
        confinedCount = Int(try rest.take(UInt32.self))
        waitingCount = Int(try rest.take(UInt32.self))
        for place in users.indices { users[place].isConfined = try rest.takeFlag() }
    }
}
