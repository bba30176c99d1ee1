extension GroupTable {
    /// Calls `body` with a client and the members of one group after another. One that fails does not hold up the others.
    func forEachGroup(
        _ context: ClusterContext, timeout: Duration, _ body: (AdminClient, ClusterContext) async throws -> Void
    ) async throws {
        var failures: [Failure] = []
        for row in rows {
            var context = context
            let members = ([row.leader].compactMap(\.self) + row.replica.voters).compactMap(endpoint)
            if let first = members.first { context.endpoints = [first] + members.filter { $0 != first } }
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
