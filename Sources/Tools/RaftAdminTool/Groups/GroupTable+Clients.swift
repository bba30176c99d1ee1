extension GroupTable {
    /// Returns a client for one group, which shares the connections of `client` and is closed with it.
    func client(for row: Row, sharing client: AdminClient) -> AdminClient {
        AdminClient(client.router.router(of: row.replica.group, on: endpoints(of: row)))
    }

    /// The voters that have answered, with the leader first.
    private func endpoints(of row: Row) -> [String] {
        let others = row.replica.voters.filter { $0 != row.leader }
        return ([row.leader].compactMap(\.self) + others).compactMap(endpoint)
    }

    /// Calls `body` with a client and the members of one group after another. One that fails does not hold up the others.
    func forEachGroup(
        _ context: ClusterContext, timeout: Duration, _ body: (AdminClient, ClusterContext) async throws -> Void
    ) async throws {
        var failures: [Failure] = []
        for row in rows {
            var context = context
            let members = endpoints(of: row)
            if !members.isEmpty { context.endpoints = members }
            let name = row.replica.group
            let client = try ClientOptions.client(context, .admin, timeout: timeout, inGroup: name)
            do { try await body(client, context) } catch {
                let failure = (error as? RaftClientError).map { Failure($0) } ?? error as? Failure
                failures.append(Failure(failure?.code ?? .unknown, "group \(name): \(failure?.message ?? "\(error)")"))
            }
            await client.close()
        }
        guard let first = failures.first else { return }
        throw Failure(
            failures.count == rows.count ? first.code : .unknown,
            "\(failures.count) of \(rows.count) groups have failed, such as \(first.message)")
    }
}
