/// The wait of `raft member add --wait`, which outlasts changes of the leader.
struct CatchUp {
    let node: NodeID
    private let request: ConfigurationRequest

    /// Returns nil unless the request adds a member.
    init?(_ request: ConfigurationRequest) {
        guard case .add(let node, _, _)? = request.membership else { return nil }
        self.node = node
        self.request = request
    }

    /// Goes on waiting after a failed call, for as long as the node is a member that can catch up.
    func resume(
        after failure: RaftClientError, until deadline: ContinuousClock.Instant, _ client: some ClusterAdministration,
        _ context: ClusterContext
    ) async throws {
        guard failure.code == .outcomeUnknown else { throw failure }
        var failure = failure
        while true {
            // The leader reports its peers once per heartbeat, so an earlier report may be older than its answer.
            try await Task.sleep(for: .milliseconds(200))
            client.budget?.allowReport()
            let status = try? await Status.gather(client, context, timeout: .seconds(2))
            guard let members = status.map(MemberView.init),
                let row = members.rows.first(where: { $0.id == node.rawValue })
            else { throw failure }
            if let reason = row.incompatibility {
                throw RaftClientError(
                    .outcomeUnknown, "node \(node) is listed as a member, but gets no entries: it \(reason)")
            }
            if let reason = status?.space?.lackOfRoom(of: node.rawValue) {
                throw RaftClientError(
                    .outcomeUnknown, "node \(node) is a learner now, but \(reason); give it a larger disk or --quota")
            }
            let left = deadline - .now
            guard left > .zero else { throw timeout(row) }
            do throws(RaftClientError) {
                // Without the condition, the request would add a node again that somebody has just removed.
                try await client.change(request, waiting: true, ifUnchangedSince: members.entry, timeout: left)
                return
            } catch {
                failure = RaftClientError(.outcomeUnknown, error.message)
            }
        }
    }

    private func timeout(_ row: MemberView.Row) -> RaftClientError {
        let reason = row.failure.map { ". The leader cannot reach node \(node): \($0)" } ?? ""
        return RaftClientError(
            .outcomeUnknown,
            "node \(node) is listed as a member, but has not caught up in time; repeat the command to wait longer\(reason)"
        )
    }
}
