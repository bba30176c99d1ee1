package import Raft

// The encoding of the rules and their changes in the log, in snapshots, and between client and server. Numbers, bytes and
// ranges are as in KeyValueTransaction+Coding.swift; names are bytes.
//
//   rules       u8 form (1; 2 if a user has limits; 2 more with a scope) · u8 is enforced · u64 version · u32 count, users ·
//               u32 count, roles; both sorted by name · in forms 3 and 4, the scope
//   scope       u8 is disabled · u32 count, sorted names of the confined users; left out if there is neither
//   user        name · u32 count, each: bytes prefix · u8 access · u32 count, names of roles · in forms 2 and 4, its limits
//   limits      as in UserResource.swift
//   role        name · u32 count, permissions
//   permission  range · u8 access (0 none, 1 read, 2 write only, 3 read and write)
//   change      u8 kind, 1 to 15 in the order of the cases of `AccessChange` · its values

extension AccessRules {
    package func encoded() -> [UInt8] {
        let hasLimits = hasLimits
        let form: UInt8 = (hasLimits ? 2 : 1) + (hasScope ? 2 : 0)
        var bytes: [UInt8] = [form, isEnforced ? 1 : 0]
        bytes.put(version)
        bytes.put(UInt32(users.count))
        for (name, user) in users.sorted(by: { $0.key < $1.key }) {
            bytes.put(name: name)
            bytes.put(UInt32(user.prefixes.count))
            for (prefix, access) in user.sortedPrefixes {
                bytes.put(counted: prefix)
                bytes.append(access.rawValue)
            }
            bytes.put(UInt32(user.roles.count))
            for role in user.roles.sorted() { bytes.put(name: role) }
            if hasLimits { bytes.put(amounts: user.limits) }
        }
        bytes.put(UInt32(roles.count))
        for (name, permissions) in roles.sorted(by: { $0.key < $1.key }) {
            bytes.put(name: name)
            bytes.put(UInt32(permissions.count))
            for permission in permissions { bytes.put(permission) }
        }
        if hasScope {
            bytes.append(isDisabled ? 1 : 0)
            bytes.put(UInt32(confinedUsers.count))
            for name in confinedUsers.sorted() { bytes.put(name: name) }
        }
        return bytes
    }

    package var hasScope: Bool { isDisabled || !confinedUsers.isEmpty }

    /// The same rules in a form that 0.8.0 can read.
    package var withoutScope: AccessRules {
        var rules = self
        rules.isDisabled = false
        rules.confinedUsers = []
        return rules
    }

    /// - Throws: ``RaftError/Code/corrupt`` if the bytes are not rules that this version knows.
    package init(decoding bytes: ArraySlice<UInt8>) throws(RaftError) {
        self.init()
        var rest = ByteReader(bytes, of: "permissions")
        let form = min(max(bytes.first ?? 1, 1), 4)
        try rest.takeForm(form, of: "permissions")
        let hasLimits = form == 2 || form == 4
        isEnforced = try rest.takeFlag()
        version = try rest.take(UInt64.self)
        for _ in 0..<(try rest.take(UInt32.self)) {
            let name = try rest.takeName()
            var user = User()
            for _ in 0..<(try rest.take(UInt32.self)) {
                let prefix = try rest.takeCounted()
                user.prefixes[prefix] = try rest.takeAccess()
            }
            for _ in 0..<(try rest.take(UInt32.self)) { user.roles.insert(try rest.takeName()) }
            if hasLimits { user.limits = try rest.takeAmounts() }
            users[name] = user
        }
        for _ in 0..<(try rest.take(UInt32.self)) {
            let name = try rest.takeName()
            var permissions: [Permission] = []
            for _ in 0..<(try rest.take(UInt32.self)) { permissions.append(try rest.takePermission()) }
            roles[name] = permissions
        }
        if form > 2 {
            isDisabled = try rest.takeFlag()
            for _ in 0..<(try rest.take(UInt32.self)) { confinedUsers.insert(try rest.takeName()) }
        }
        try rest.end()
    }
}

extension AccessChange {
    package func encoded() -> [UInt8] {
        var bytes: [UInt8] = []
        func put(_ kind: UInt8, _ names: String...) {
            bytes.append(kind)
            for name in names { bytes.put(name: name) }
        }
        switch self {
        case .enforce(let isEnforced): bytes = [1, isEnforced ? 1 : 0]
        case .setPrefix(let user, let prefix, let access):
            put(2, user)
            bytes.put(counted: prefix)
            bytes.append(access.rawValue)
        case .removePrefix(let user, let prefix):
            put(3, user)
            bytes.put(counted: prefix)
        case .addUser(let user): put(4, user)
        case .deleteUser(let user): put(5, user)
        case .grantRole(let user, let role): put(6, user, role)
        case .revokeRole(let user, let role): put(7, user, role)
        case .addRole(let role): put(8, role)
        case .deleteRole(let role): put(9, role)
        case .grantPermission(let role, let permission):
            put(10, role)
            bytes.put(permission)
        case .revokePermission(let role, let range):
            put(11, role)
            range.encode(into: &bytes)
        case .addRoleWithAnyName(let role): put(12, role)
        case .setLimits(let user, let limits):
            put(13, user)
            bytes.put(amounts: limits)
        case .confine(let user, let prefix, let access):
            put(14, user)
            bytes.put(counted: prefix)
            bytes.append(access.rawValue)
        case .disable: put(15)
        }
        return bytes
    }

    /// - Throws: ``RaftError/Code/corrupt`` if the bytes are not a change that this version knows.
    package init(decoding bytes: ArraySlice<UInt8>) throws(RaftError) {
        var rest = ByteReader(bytes, of: "change of permissions")
        switch try rest.take(UInt8.self) {
        case 1: self = .enforce(try rest.takeFlag())
        case 2: self = .setPrefix(user: try rest.takeName(), try rest.takeCounted(), try rest.takeAccess())
        case 3: self = .removePrefix(user: try rest.takeName(), try rest.takeCounted())
        case 4: self = .addUser(try rest.takeName())
        case 5: self = .deleteUser(try rest.takeName())
        case 6: self = .grantRole(user: try rest.takeName(), try rest.takeName())
        case 7: self = .revokeRole(user: try rest.takeName(), try rest.takeName())
        case 8: self = .addRole(try rest.takeName())
        case 9: self = .deleteRole(try rest.takeName())
        case 10: self = .grantPermission(role: try rest.takeName(), try rest.takePermission())
        case 11: self = .revokePermission(role: try rest.takeName(), try KeyRange(&rest))
        case 12: self = .addRoleWithAnyName(try rest.takeName())
        case 13: self = .setLimits(user: try rest.takeName(), try rest.takeAmounts())
        case 14: self = .confine(user: try rest.takeName(), try rest.takeCounted(), try rest.takeAccess())
        case 15: self = .disable
        case let kind: throw RaftError(.corrupt, "a change of permissions has the unknown kind \(kind)")
        }
        try rest.end()
    }
}

extension [UInt8] {
    fileprivate mutating func put(name: String) { put(counted: Array(name.utf8)) }

    fileprivate mutating func put(_ permission: AccessRules.Permission) {
        permission.range.encode(into: &self)
        append(permission.access.rawValue)
    }
}

extension ByteReader {
    fileprivate mutating func takeName() throws(RaftError) -> String {
        String(decoding: try takeCounted(), as: UTF8.self)
    }

    fileprivate mutating func takeAccess() throws(RaftError) -> KeyAccess {
        let code = try take(UInt8.self)
        guard let access = KeyAccess(rawValue: code) else {
            throw RaftError(.corrupt, "a permission has the unknown access \(code)")
        }
        return access
    }

    fileprivate mutating func takePermission() throws(RaftError) -> AccessRules.Permission {
        AccessRules.Permission(try KeyRange(&self), try takeAccess())
    }
}
