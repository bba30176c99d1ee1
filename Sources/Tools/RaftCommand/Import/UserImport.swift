internal import RaftKeyValueModel

/// The changes that give a cluster the users and roles of etcd. Other users and roles stay, and so do prefixes and limits.
struct UserImport {
    /// What takes rights away comes first, so that nobody has more in between than before or after.
    private(set) var changes: [AccessChange] = []
    /// The users and roles that exist here with other rights.
    private(set) var conflicts: [String] = []
    /// Those whose names cannot exist here.
    private(set) var skipped: [String] = []
    /// The roles that reach beyond the imported keys. Here, those keys may be another tenant's.
    private(set) var wideRoles: [String] = []
    /// The users that the import does not copy, but whose rights would change with a role.
    private(set) var bystanders: [String] = []
    private(set) var userCount = 0
    private(set) var roleCount = 0
    /// The users that only the cluster has.
    let others: [String]

    /// - Parameter range: the imported keys. Unless these are all keys, only the roles within it are copied, with their users.
    init(from etcd: AccessRules, to own: AccessRules, within range: KeyRange = KeyRange()) {
        var keys = KeySet()
        keys.insert(range)
        func isWithin(_ role: String, of rules: AccessRules) -> Bool {
            if keys == .all { return true }
            return role != AccessRules.rootRole && rules.roles[role, default: []].allSatisfy { keys.contains($0.range) }
        }
        let roles = Set(etcd.roles.keys).union(etcd.users.values.flatMap(\.roles))
        wideRoles = roles.filter { !isWithin($0, of: etcd) }.sorted()
        others = own.users.keys.filter { etcd.users[$0] == nil }.sorted()
        var grants: [AccessChange] = []
        for (role, permissions) in etcd.roles.sorted(by: { $0.key < $1.key }) where isWithin(role, of: etcd) {
            guard AccessRules.isRoleName(role) else {
                skipped.append("role \(role.debugDescription)")
                continue
            }
            roleCount += 1
            let (wanted, present) = (Self.merged(permissions), own.roles[role] ?? [])
            if own.roles[role] == nil {
                grants.append(.adding(role: role))
            } else if Set(wanted) != Set(present) {
                conflicts.append("role \(role)")
                for name in others where own.users[name]?.roles.contains(role) == true {
                    bystanders.append("user \(name) (role \(role))")
                }
            }
            changes += present.filter { !wanted.contains($0) }.map { .revokePermission(role: role, $0.range) }
            grants += wanted.filter { !present.contains($0) }.map { .grantPermission(role: role, $0) }
        }
        for (name, user) in etcd.users.sorted(by: { $0.key < $1.key }) {
            guard AccessRules.isUserName(name) else {
                skipped.append("user \(name.debugDescription)")
                continue
            }
            let wanted = user.roles.filter {
                $0 == AccessRules.rootRole || etcd.roles[$0] != nil && AccessRules.isRoleName($0)
            }.subtracting(wideRoles)
            let present = (own.users[name]?.roles ?? []).filter { role in
                isWithin(role, of: own) || etcd.roles[role] != nil && isWithin(role, of: etcd)
            }
            guard keys == .all || !wanted.isEmpty || !present.isEmpty else { continue }
            userCount += 1
            if own.users[name] == nil {
                grants.append(.addUser(name))
            } else if wanted != present {
                conflicts.append("user \(name)")
            }
            changes += present.subtracting(wanted).sorted().map { .revokeRole(user: name, $0) }
            grants += wanted.subtracting(present).sorted().map { .grantRole(user: name, $0) }
        }
        changes += grants
    }

    /// A role of etcd can have ranges without keys, and several permissions for one range, which add up.
    private static func merged(_ permissions: [AccessRules.Permission]) -> [AccessRules.Permission] {
        var merged: [AccessRules.Permission] = []
        for permission in permissions where !KeySet().contains(permission.range) {
            if let at = merged.firstIndex(where: { $0.range == permission.range }) {
                if merged[at].access != permission.access { merged[at].access = .readWrite }
            } else {
                merged.append(permission)
            }
        }
        return merged
    }

    func lines(isDone: Bool) -> [String] {
        var lines = [
            "\(isDone ? "imported" : "to import:") \(userCount) user\(userCount == 1 ? "" : "s") and \(roleCount) role\(roleCount == 1 ? "" : "s"), without passwords; each user needs a certificate with its name"
        ]
        if !skipped.isEmpty {
            lines.append("left out, because such names cannot exist here: \(skipped.joined(separator: ", "))")
        }
        if !wideRoles.isEmpty {
            let names = wideRoles.map(\.debugDescription).joined(separator: ", ")
            lines.append(
                "roles left out, because they reach beyond --prefix: \(names); use `raft auth grant` for their users")
        }
        if !others.isEmpty { lines.append("users that etcd does not have are kept: \(others.joined(separator: ", "))") }
        return lines
    }
}
