internal import CEtcdProtos
internal import Raft
internal import RaftKeyValueModel
internal import RaftTransport

/// `etcdserverpb.Auth`: users and roles. A user is the name in a client's certificate, and has no password.
struct AuthService {
    let backend: any EtcdBackend

    func offer(_ calls: inout CallTable) {
        calls.register(
            "etcdserverpb.Auth/Authenticate", Callers.all, pages: ["auth/authenticate"],
            MessageShape(etcd__auth_user_request__init), MessageShape(etcd__nothing__init),
            .unary { [backend] call in
                call.answering { () throws(RPCStatus) in
                    let name = try AuthRequest.names(call.request).first
                    let principal = call.caller.principal
                    guard name != principal.name else { throw EtcdError.authenticationOff }
                    backend.accessRules(for: call.caller) { result in
                        call.answering { () throws(RPCStatus) in
                            throw Self.answer(toLoginAs: name, by: principal, try result.get(), backend)
                        }
                    }
                }
            })
        offerReads(&calls)
        offerChanges(&calls)
    }

    /// After ``EtcdError/authenticationOff``, a client continues with the rights of its certificate. That is right only if
    /// the user whom it has named has the same ones.
    private static func answer(
        toLoginAs name: String, by principal: Principal, _ rules: AccessRules, _ backend: any EtcdBackend
    ) -> RPCStatus {
        guard rules.applies(to: name) || rules.applies(to: principal.name) else { return EtcdError.authenticationOff }
        backend.noteRefusal(of: principal, "\(principal.name) may not log in as another user")
        return RPCStatus(
            .invalidArgument,
            "etcdserver: authentication failed, invalid user ID or password: the certificate names the user \(principal.name); leave out --user, or use a certificate of the other user"
        )
    }

    /// A client may read its own user and roles, as in etcd.
    private func offerReads(_ calls: inout CallTable) {
        typealias Write = @Sendable (AccessRules, _ name: String, inout WireWriter) throws(RPCStatus) -> Void
        typealias IsOwn = @Sendable (AccessRules, _ name: String, _ caller: String) -> Bool
        func offer(
            _ method: String, _ page: String, _ request: MessageShape, _ response: MessageShape,
            isOwn: IsOwn? = nil, _ write: @escaping Write
        ) {
            calls.register(
                "etcdserverpb.Auth/\(method)", isOwn == nil ? Callers.administrators : Callers.all, also: [.observer],
                pages: ["auth/\(page)"], request, response,
                .unary { [backend] call in
                    backend.accessRules(for: call.caller) { result in
                        call.answering { () throws(RPCStatus) in
                            let (rules, name) = (try result.get(), try AuthRequest.names(call.request).first)
                            let principal = call.caller.principal
                            let seesAll = principal.role == .admin || principal.certificateRole == .observer
                            guard seesAll || isOwn?(rules, name, principal.name) == true else {
                                throw backend.refusal(of: principal, "reading the permissions of others")
                            }
                            var fields = WireWriter()
                            try write(rules, name, &fields)
                            call.respond(backend.header.response() + fields.bytes)
                        }
                    }
                })
        }
        let (nothing, roles) = (MessageShape(etcd__nothing__init), MessageShape(etcd__auth_roles_response__init))
        let isAnybodys: IsOwn = { _, _, _ in true }
        let isOwnUser: IsOwn = { _, name, caller in name == caller }
        let isOwnRole: IsOwn = { rules, name, caller in rules.users[caller]?.roles.contains(name) == true }
        offer("AuthStatus", "status", nothing, MessageShape(etcd__auth_status_response__init), isOwn: isAnybodys) {
            rules, _, writer in
            writer.put(2, rules.isEnforced)
            writer.put(3, rules.version)
        }
        offer("UserList", "user/list", nothing, MessageShape(etcd__auth_user_list_response__init)) { rules, _, writer in
            for user in rules.users.keys.sorted() { writer.put(2, user) }
        }
        offer("RoleList", "role/list", nothing, roles) { rules, _, writer in
            for role in rules.roles.keys.sorted() { writer.put(2, role) }
        }
        offer("UserGet", "user/get", MessageShape(etcd__auth_user_request__init), roles, isOwn: isOwnUser) {
            rules, name, writer throws(RPCStatus) in
            guard let user = rules.users[name] else { throw EtcdError.userNotFound }
            for role in user.roles.sorted() { writer.put(2, role) }
        }
        offer(
            "RoleGet", "role/get", MessageShape(etcd__auth_role_request__init),
            MessageShape(etcd__auth_role_get_response__init), isOwn: isOwnRole
        ) { rules, name, writer throws(RPCStatus) in
            let all = [AccessRules.Permission(KeyRange(), .readWrite)]
            guard let permissions = name == AccessRules.rootRole ? all : rules.roles[name] else {
                throw EtcdError.roleNotFound
            }
            for permission in permissions.sorted(by: { $0.range.from.lexicographicallyPrecedes($1.range.from) }) {
                writer.put(2, permission)
            }
        }
    }

    private func offerChanges(_ calls: inout CallTable) {
        typealias Decode = @Sendable ([UInt8]) throws(RPCStatus) -> AccessChange
        func offer(_ method: String, _ page: String, _ request: MessageShape, decoding decode: @escaping Decode) {
            calls.register(
                "etcdserverpb.Auth/\(method)", Callers.administrators, pages: ["auth/\(page)"], request,
                MessageShape(etcd__done__init),
                .unary { [backend] call in
                    call.answering { () throws(RPCStatus) in
                        backend.changeAccess(try decode(call.request), for: call.caller) { result in
                            call.answer(result.map { backend.header.response() })
                        }
                    }
                })
        }
        func named(_ change: @escaping @Sendable (String, String) -> AccessChange) -> Decode {
            { bytes throws(RPCStatus) in
                let names = try AuthRequest.names(bytes)
                return change(names.first, names.second)
            }
        }
        let (nothing, user) = (MessageShape(etcd__nothing__init), MessageShape(etcd__auth_user_request__init))
        offer("AuthEnable", "enable", nothing) { _ in .enforce(true) }
        offer("AuthDisable", "disable", nothing) { _ in .enforce(false) }
        offer("UserAdd", "user/add", user, decoding: AuthRequest.addUser)
        offer("UserDelete", "user/delete", user, decoding: named { name, _ in .deleteUser(name) })
        offer("UserChangePassword", "user/changepw", user) { _ throws(RPCStatus) in throw AuthRequest.noPasswords }
        offer(
            "UserGrantRole", "user/grant", MessageShape(etcd__auth_user_grant_role_request__init),
            decoding: named { .grantRole(user: $0, $1) })
        offer(
            "UserRevokeRole", "user/revoke", MessageShape(etcd__auth_user_revoke_role_request__init),
            decoding: named { .revokeRole(user: $0, $1) })
        offer(
            "RoleAdd", "role/add", MessageShape(etcd__auth_role_add_request__init),
            decoding: named { name, _ in .adding(role: name) })
        offer(
            "RoleDelete", "role/delete", MessageShape(etcd__auth_role_request__init),
            decoding: named { name, _ in .deleteRole(name) })
        offer(
            "RoleGrantPermission", "role/grant", MessageShape(etcd__auth_role_grant_permission_request__init),
            decoding: AuthRequest.grantPermission)
        offer(
            "RoleRevokePermission", "role/revoke", MessageShape(etcd__auth_role_revoke_permission_request__init),
            decoding: AuthRequest.revokePermission)
    }
}
