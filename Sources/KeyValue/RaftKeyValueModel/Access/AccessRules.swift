/// What may be done with keys.
package enum KeyAccess: UInt8, Hashable, Sendable, CaseIterable {
    case denied, read
    /// Only etcd's roles have this.
    case writeOnly
    case readWrite

    package var reads: Bool { self == .read || self == .readWrite }
    package var writes: Bool { self == .writeOnly || self == .readWrite }
}

/// Who may read and write which keys. A user is the name in a client's identity.
///
/// The longest of a user's own prefixes that a key has decides about it. For other keys, the permissions of the user's
/// roles add up, as in etcd.
package struct AccessRules: Hashable, Sendable {
    package struct User: Hashable, Sendable {
        package var prefixes: [[UInt8]: KeyAccess] = [:]
        package var roles: Set<String> = []
        package var limits = UserAmounts()
        package init() {}

        /// In the order of the prefixes, so that each follows the shorter ones that it begins with.
        package var sortedPrefixes: [(key: [UInt8], value: KeyAccess)] {
            prefixes.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        }
    }

    package struct Permission: Hashable, Sendable {
        package var range: KeyRange
        package var access: KeyAccess

        package init(_ range: KeyRange, _ access: KeyAccess) {
            self.range = range
            self.access = access
        }
    }

    /// The role that may do everything with every key. It need not be added.
    package static let rootRole = "root"
    /// The maximum size of the encoded rules.
    package static let maximumBytes = 1 << 20

    /// Whether the rules apply to every client, so that one without rules can do nothing.
    package var isEnforced = false
    /// The users to whom the rules apply although they are not enforced. A deleted user stays here, because taking rights
    /// away must never open all keys.
    ///
    /// Invariant: empty if ``isEnforced`` or ``isDisabled``.
    package var confinedUsers: Set<String> = []
    /// Whether an operator has turned the rules off, so that not even a new one applies until they are enforced.
    package var isDisabled = false
    /// The number of changes so far.
    package var version: UInt64 = 0
    package var users: [String: User] = [:]
    package var roles: [String: [Permission]] = [:]

    package init() {}

    package var hasLimits: Bool { users.values.contains { !$0.limits.isEmpty } }

    /// Whether the rules decide what a client may do. Otherwise it may do all that the role in its certificate allows.
    package func applies(to user: String) -> Bool { isEnforced || confinedUsers.contains(user) }

    package var appliesToAnybody: Bool { isEnforced || !confinedUsers.isEmpty }

    /// What a user may do while the rules apply to it.
    package func rights(of name: String) -> KeyRights {
        var rights = KeyRights(user: name)
        guard let user = users[name] else { return rights }
        rights.limits = user.limits
        if user.roles.contains(Self.rootRole) { (rights.readable, rights.writable) = (.all, .all) }
        for permission in user.roles.flatMap({ roles[$0] ?? [] }) {
            if permission.access.reads { rights.readable.insert(permission.range) }
            if permission.access.writes { rights.writable.insert(permission.range) }
        }
        for (prefix, access) in user.sortedPrefixes {
            let range = KeyRange(prefix: prefix)
            if access.reads { rights.readable.insert(range) } else { rights.readable.remove(range) }
            if access.writes { rights.writable.insert(range) } else { rights.writable.remove(range) }
        }
        return rights
    }
}
