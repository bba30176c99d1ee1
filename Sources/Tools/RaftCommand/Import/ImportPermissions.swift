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
            "etcd checks permissions and this cluster does not, so every client could use every copied key. Run `raft auth grant NAME \"\" write` for the name in your context's client certificate, then `raft auth enable`, and import again"
        )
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
