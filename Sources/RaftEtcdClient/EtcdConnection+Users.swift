internal import Raft
internal import RaftEtcd
package import RaftKeyValueModel
package import RaftTransport

extension EtcdConnection {
    /// Whether etcd checks permissions; nil if it does not tell.
    package func checksPermissions(timeout: Duration) async throws(RPCStatus) -> Bool? {
        do throws(RPCStatus) {
            var isEnabled = false
            try Self.forEachField(of: try await call("Auth/AuthStatus", [], timeout: timeout)[...]) { number, value in
                if number == 2, case .varint(let flag) = value { isEnabled = flag != 0 }
            }
            return isEnabled
        } catch {
            // Only root may ask while they are checked.
            if error.code == .permissionDenied { return true }
            guard error.code == .unimplemented else { throw error }
        }
        // Etcd 3.4 has no such method. It tells by how it refuses a login without a name.
        do throws(RPCStatus) { _ = try await call("Auth/Authenticate", [], timeout: timeout) } catch {
            if error.code == EtcdError.authenticationOff.code { return false }
            if error.code == .invalidArgument { return true }
        }
        return nil
    }

    /// Reads all users and roles, whatever their names are. Needs the role `root`.
    package func usersAndRoles(timeout: Duration) async throws(RPCStatus) -> AccessRules {
        /// Each of these answers has a list in its second field.
        nonisolated(nonsending) func list(_ method: String, of name: String = "") async throws(RPCStatus)
            -> [ArraySlice<UInt8>]
        {
            var request = WireWriter()
            request.put(1, name)
            var items: [ArraySlice<UInt8>] = []
            try Self.forEachField(of: try await call("Auth/" + method, request.bytes, timeout: timeout)[...]) {
                number, value in
                if number == 2, case .bytes(let item) = value { items.append(item) }
            }
            return items
        }
        func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
        var rules = AccessRules()
        for name in try await list("UserList").map(text) {
            let roles = try await list("UserGet", of: name).map(text)
            rules.users[name, default: .init()].roles = Set(roles)
        }
        for name in try await list("RoleList").map(text) {
            rules.roles[name] =
                name == AccessRules.rootRole ? [] : try await list("RoleGet", of: name).map(Self.permission)
        }
        return rules
    }

    static func permission(_ bytes: ArraySlice<UInt8>) throws(RPCStatus) -> AccessRules.Permission {
        var (kind, key, end) = (UInt64(0), [UInt8](), [UInt8]())
        try forEachField(of: bytes) { number, value in
            switch (number, value) {
            case (1, .varint(let number)): kind = number
            case (2, .bytes(let bytes)): key = Array(bytes)
            case (3, .bytes(let bytes)): end = Array(bytes)
            default: break
            }
        }
        guard kind < 3, let access = KeyAccess(rawValue: UInt8(kind) + 1) else {
            throw RPCStatus(.internal, "a permission has the unknown type \(kind)")
        }
        return AccessRules.Permission(KeyRange(EtcdKeys(key: key, end: end)), access)
    }
}
