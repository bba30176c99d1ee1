internal import RaftClient
internal import RaftEtcd
internal import RaftEtcdClient
internal import RaftKeyValueModel
internal import RaftTransport

extension KeyImport {
    func permissions(_ job: EtcdImport, _ client: KeyValueClient) async throws -> ImportPermissions {
        ImportPermissions(
            inEtcd: try await job.connected { try? await $0.checksPermissions(timeout: job.settings.timeout) },
            inCluster: try? await client.enforcesPermissions())
    }

    /// Checks that the users and roles of etcd can be copied, and copies them if `writes` is set.
    func importUsers(_ job: EtcdImport, writes: Bool) async throws {
        let theirs = try await job.connected { connection in
            do throws(RPCStatus) { return try await connection.usersAndRoles(timeout: job.settings.timeout) } catch {
                guard error.code == .permissionDenied else { throw error }
                throw Failure(.notAuthorized, "etcd: \(error.message); --users needs a user of etcd with the role root")
            }
        }
        try await options.withClient(.admin, saysWaiting: false) { admin, _ in
            let plan = UserImport(from: theirs, to: try await admin.accessRules(), within: job.settings.range)
            guard plan.bystanders.isEmpty else {
                throw Failure(
                    .refused,
                    "the roles of etcd would change the rights of users that only this cluster has: \(plan.bystanders.joined(separator: ", ")); give them roles with other names, or leave out --users"
                )
            }
            guard replace || plan.conflicts.isEmpty else {
                throw Failure(
                    .refused,
                    "the cluster already has \(plan.conflicts.joined(separator: ", ")) with other rights; add --replace to give them those of etcd"
                )
            }
            for change in writes ? plan.changes : [] {
                do throws(RaftClientError) { try await admin.changeAccess(change) } catch {
                    throw Failure(
                        Failure(error).code,
                        "the keys are copied, but \"\(change)\" failed: \(error.message); \(EtcdImport.continuation)")
                }
            }
            for line in plan.lines(isDone: writes) { Console.error(line, prefix: "") }
        }
    }
}
