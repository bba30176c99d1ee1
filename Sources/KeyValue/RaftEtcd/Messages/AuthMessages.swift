internal import CEtcdProtos
internal import CProtobufC
internal import Raft
package import RaftKeyValueModel
internal import RaftTransport

// The requests for users and roles in Protos/etcd.proto.

extension KeyRange {
    package init(_ keys: EtcdKeys) {
        switch keys {
        case .single(let key): self.init(key: key)
        case .range(let first, let end): self.init(from: first, upTo: end)
        case .from(let first): self.init(from: first)
        }
    }
}

enum AuthRequest {
    static let noPasswords = RPCStatus(
        .invalidArgument, "there are no passwords: a user is the name in a client's certificate; add --no-password")

    /// Decodes a request that has one name, or two.
    static func names(_ bytes: [UInt8]) throws(RPCStatus) -> (first: String, second: String) {
        try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__auth_user_grant_role_request__unpack) {
            (ProtobufCodec.string($0.pointee.user), ProtobufCodec.string($0.pointee.role))
        }
    }

    static func addUser(_ bytes: [UInt8]) throws(RPCStatus) -> AccessChange {
        try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__auth_user_request__unpack) {
            message throws(RPCStatus) in
            let passwords = [message.pointee.password, message.pointee.hashedpassword]
            // With this option, etcd ignores a password. Kamaji sends both.
            let ignoresPassword = message.pointee.options?.pointee.no_password ?? 0 != 0
            guard ignoresPassword || passwords.allSatisfy({ ProtobufCodec.string($0).isEmpty }) else {
                throw noPasswords
            }
            return .addUser(ProtobufCodec.string(message.pointee.name))
        }
    }

    static func grantPermission(_ bytes: [UInt8]) throws(RPCStatus) -> AccessChange {
        try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__auth_role_grant_permission_request__unpack)
        {
            message throws(RPCStatus) in
            guard let permission = message.pointee.perm?.pointee,
                let access = KeyAccess(rawValue: UInt8(clamping: Int64(permission.permtype.rawValue) + 1))
            else { throw EtcdError.permissionNotGiven }
            return .grantPermission(
                role: ProtobufCodec.string(message.pointee.name),
                AccessRules.Permission(KeyRange(EtcdKeys(permission.key, permission.range_end)), access))
        }
    }

    static func revokePermission(_ bytes: [UInt8]) throws(RPCStatus) -> AccessChange {
        try ProtobufCodec.decode(bytes, budget: unpackBudget, unpack: etcd__auth_role_revoke_permission_request__unpack)
        {
            .revokePermission(
                role: ProtobufCodec.string($0.pointee.role), KeyRange(EtcdKeys($0.pointee.key, $0.pointee.range_end)))
        }
    }
}

extension WireWriter {
    mutating func put(_ field: UInt32, _ permission: AccessRules.Permission) {
        put(message: field) { writer in
            writer.put(1, UInt64(max(permission.access.rawValue, 1) - 1))
            writer.put(2, permission.range.from)
            if permission.range.onlyKey == nil { writer.put(3, permission.range.upTo ?? [0]) }
        }
    }
}
