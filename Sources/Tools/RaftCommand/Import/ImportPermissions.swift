internal import RaftClient
internal import RaftEtcdClient

/// Whether permissions are enabled on each side of an import.
struct ImportPermissions: Hashable, Sendable {
    /// Nil if the source has no service for users.
    var inEtcd: Bool?
    var inCluster: Bool

    func text(copiesUsers: Bool) -> String {
        func word(_ isEnabled: Bool?) -> String { isEnabled.map { $0 ? "enabled" : "disabled" } ?? "unknown" }
        let state = "permissions are \(word(inEtcd)) in etcd, and \(word(inCluster)) in this cluster"
        return inEtcd == true && !copiesUsers ? "\(state); --users copies the users and roles of etcd" : state
    }

    /// Refuses an import that would open keys which etcd protects.
    func check() throws(Failure) {
        guard inEtcd == true, !inCluster else { return }
        throw Failure(
            .refused,
            "etcd checks permissions and this cluster does not, so every client could use every copied key. Run `raft auth grant NAME \"\" write` for the name in your context's client certificate, and grant the other clients of this cluster their keys, or they are shut out. Then run `raft auth enable`, import again, and run `raft auth revoke NAME \"\"`"
        )
    }

    /// What is left to do after an import with the certificate of this name; nil if nothing is.
    func lastStep(for user: String) -> String? {
        guard inEtcd == true else { return nil }
        return
            "user \(user) can use every copied key, whatever etcd has allowed it; if you have granted that for the import, run `raft auth revoke \(user) \"\"`"
    }

    var json: JSON { .object([.init("etcd", inEtcd.map { .bool($0) } ?? .null), .init("cluster", .bool(inCluster))]) }
}

extension EtcdImport {
    func permissions(_ connection: EtcdConnection) async throws -> ImportPermissions {
        ImportPermissions(
            inEtcd: try await connection.checksPermissions(timeout: settings.timeout),
            inCluster: try await target.enforcesPermissions())
    }
}
