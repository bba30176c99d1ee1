/// A change of the ``AccessRules``.
package enum AccessChange: Hashable, Sendable, CustomStringConvertible {
    case enforce(Bool)
    /// Sets a rule of a user, and adds the user if necessary.
    case setPrefix(user: String, [UInt8], KeyAccess)
    case removePrefix(user: String, [UInt8])
    case addUser(String)
    case deleteUser(String)
    case grantRole(user: String, String)
    case revokeRole(user: String, String)
    case addRole(String)
    case deleteRole(String)
    /// Replaces a permission for the same range.
    case grantPermission(role: String, AccessRules.Permission)
    case revokePermission(role: String, KeyRange)
    /// Adds a role whose name no user could have. ``addRole(_:)`` must keep refusing those, because it is in older logs.
    case addRoleWithAnyName(String)
    /// Sets some limits of a user; 0 removes one.
    case setLimits(user: String, UserAmounts)
    /// As ``setPrefix(user:_:_:)``, and the user's rules apply from now on, unless the rules are disabled.
    case confine(user: String, [UInt8], KeyAccess)
    /// As `enforce(false)`, and sets ``AccessRules/isDisabled``. That change must not set it, because it is in older logs.
    case disable

    /// The oldest change that adds this role.
    package static func adding(role: String) -> AccessChange {
        AccessRules.isUserName(role) ? .addRole(role) : .addRoleWithAnyName(role)
    }

    package var isNewInVersion4: Bool {
        switch self {
        case .setLimits, .addRoleWithAnyName: true
        default: false
        }
    }

    package var isNewInVersion5: Bool {
        switch self {
        case .confine, .disable: true
        default: false
        }
    }

    /// The same change for members that cannot confine single users. There, a rule waits until the rules are enforced.
    package var inVersion4: AccessChange {
        switch self {
        case .confine(let user, let prefix, let access): .setPrefix(user: user, prefix, access)
        case .disable: .enforce(false)
        default: self
        }
    }

    /// The same change for members that can. A plain rule stays one, because its author expects it to wait.
    package var inVersion5: AccessChange { self == .enforce(false) ? .disable : self }

    /// Why a change is not made. The texts are the outputs of commands, so they must never change.
    package enum Refusal: String, Error, Sendable {
        case userExists = "the user exists already"
        case noUser = "there is no such user; `raft auth list` shows them"
        case roleExists = "the role exists already"
        case noRole = "there is no such role; `raft auth list` shows them"
        case roleNotGranted = "the user does not have this role"
        case noPermission = "there is no rule for exactly these keys; `raft auth list` shows the rules"
        case invalidName = "a name has 1 to 63 of A-Z a-z 0-9 . _ -; a user's is the NAME of its identity"
        case invalidRoleName = "the name of a role has 1 to 255 printable ASCII characters"
        case emptyRange = "the range of the permission has no keys"
        case tooLarge = "the rules would have more than 1 MiB; use fewer and shorter prefixes"
    }

    package var description: String {
        switch self {
        case .enforce(let isEnforced): isEnforced ? "enable permissions" : "disable permissions"
        case .disable: "disable permissions"
        case .setPrefix(let user, let prefix, let access), .confine(let user, let prefix, let access):
            "grant user \(user) \(access.name) on \(KeyRange(prefix: prefix).shown)"
        case .removePrefix(let user, let prefix): "revoke the rule of user \(user) on \(KeyRange(prefix: prefix).shown)"
        case .addUser(let user): "add user \(user)"
        case .deleteUser(let user): "delete user \(user)"
        case .grantRole(let user, let role): "grant user \(user) role \(role)"
        case .revokeRole(let user, let role): "revoke role \(role) from user \(user)"
        case .addRole(let role), .addRoleWithAnyName(let role): "add role \(role)"
        case .setLimits(let user, let limits):
            "limit user \(user) to "
                + UserResource.allCases.compactMap { resource in
                    limits[resource].map { "\($0 == 0 ? "any number of" : "\($0)") \(resource.name)" }
                }.joined(separator: ", ")
        case .deleteRole(let role): "delete role \(role)"
        case .grantPermission(let role, let permission):
            "grant role \(role) \(permission.access.name) on \(permission.range.shown)"
        case .revokePermission(let role, let range): "revoke the permission of role \(role) on \(range.shown)"
        }
    }
}

extension KeyAccess {
    /// The name on the command line and in the audit log.
    package var name: String {
        switch self {
        case .denied: "none"
        case .read: "read"
        case .writeOnly: "write-only"
        case .readWrite: "write"
        }
    }
}

extension AccessRules {
    /// Returns the rules after a change.
    package func applying(_ change: AccessChange) throws(AccessChange.Refusal) -> AccessRules {
        var rules = self
        try rules.apply(change)
        rules.version += 1
        // The mark of `disable` takes a few bytes, and must never be what keeps the rules in force.
        guard change == .disable || rules.encoded().count <= Self.maximumBytes else { throw .tooLarge }
        return rules
    }

    private mutating func apply(_ change: AccessChange) throws(AccessChange.Refusal) {
        switch change {
        case .enforce(let isEnforced):
            self.isEnforced = isEnforced
            confinedUsers = []
            if isEnforced { isDisabled = false }
        case .disable:
            try apply(.enforce(false))
            isDisabled = true
        case .confine(let user, let prefix, let access):
            try apply(.setPrefix(user: user, prefix, access))
            if !isEnforced, !isDisabled { confinedUsers.insert(user) }
        case .setPrefix(let user, let prefix, let access):
            try Self.check(name: user)
            users[user, default: User()].prefixes[prefix] = access
        case .removePrefix(let user, let prefix):
            guard users[user] != nil else { throw .noUser }
            guard users[user]?.prefixes.removeValue(forKey: prefix) != nil else { throw .noPermission }
        case .addUser(let user):
            try Self.check(name: user)
            guard users.updateValue(User(), forKey: user) == nil else { throw .userExists }
        case .deleteUser(let user):
            guard users.removeValue(forKey: user) != nil else { throw .noUser }
        case .grantRole(let user, let role):
            guard users[user] != nil else { throw .noUser }
            guard roles[role] != nil || role == Self.rootRole else { throw .noRole }
            users[user]?.roles.insert(role)
        case .revokeRole(let user, let role):
            guard users[user] != nil else { throw .noUser }
            guard users[user]?.roles.remove(role) != nil else { throw .roleNotGranted }
        case .addRole(let role):
            try Self.check(name: role)
            guard roles.updateValue([], forKey: role) == nil else { throw .roleExists }
        case .addRoleWithAnyName(let role):
            guard Self.isRoleName(role) else { throw .invalidRoleName }
            guard roles.updateValue([], forKey: role) == nil else { throw .roleExists }
        case .setLimits(let user, let limits):
            guard users[user] != nil else { throw .noUser }
            for (resource, amount) in limits { users[user]?.limits[resource] = amount == 0 ? nil : amount }
        case .deleteRole(let role):
            guard roles.removeValue(forKey: role) != nil else { throw .noRole }
            for user in users.keys { users[user]?.roles.remove(role) }
        case .grantPermission(let role, let permission):
            guard let permissions = roles[role] else { throw .noRole }
            guard !KeySet().contains(permission.range) else { throw .emptyRange }
            roles[role] = permissions.filter { $0.range != permission.range } + [permission]
        case .revokePermission(let role, let range):
            guard let permissions = roles[role] else { throw .noRole }
            guard permissions.contains(where: { $0.range == range }) else { throw .noPermission }
            roles[role] = permissions.filter { $0.range != range }
        }
    }

    private static func check(name: String) throws(AccessChange.Refusal) {
        guard isUserName(name) else { throw .invalidName }
    }

    /// Only ASCII, because the order and equality of other strings depend on the version of Unicode.
    package static func isRoleName(_ name: String) -> Bool {
        (1...255).contains(name.utf8.count) && name.utf8.allSatisfy { (0x20..<0x7F).contains($0) }
    }

    /// The names are those that an identity can have.
    package static func isUserName(_ name: String) -> Bool {
        let isValid = name.unicodeScalars.allSatisfy { scalar in
            ("a"..."z").contains(scalar) || ("A"..."Z").contains(scalar) || ("0"..."9").contains(scalar)
                || "._-".unicodeScalars.contains(scalar)
        }
        return isValid && (1...63).contains(name.utf8.count)
    }
}
