/// Asks nodes or hosts whether the others work without some of them, by `StopRules`.
enum StopCheck {
    /// Returns why these members may not stop together; nil if they may.
    ///
    /// - Parameter ignoresStrangers: whether an id that is no member may stop. Otherwise it throws a failure with the code
    ///   `absent`.
    /// - Throws: also if nobody answers.
    static func refusal(
        ofStopping ids: Set<NodeID>, _ client: AdminClient, _ context: ClusterContext, ignoresStrangers: Bool = false
    ) async throws -> String? {
        let first = try await look(client, context)
        if !ignoresStrangers { try first.requireMembers(ids) }
        var refusal = first.refusal(ofStopping: ids)
        if refusal != nil, first.mayBeSettling, client.hasTime(.seconds(3)) {
            try await Task.sleep(for: .milliseconds(1500))
            refusal = try await look(client, context).refusal(ofStopping: ids, after: first)
        }
        return refusal.map { MemberText.escaped($0) }
    }

    private static func look(_ client: AdminClient, _ context: ClusterContext) async throws -> Answers {
        if let table = try await groups(client, context) { return .hosts(table) }
        return .nodes(try await Status.gather(client, context))
    }

    /// Nil for single nodes.
    @inline(never)  // Swift 6.3 crashes when it optimizes this together with its caller.
    static func groups(_ client: AdminClient, _ context: ClusterContext, allowsConflict: Bool = false) async throws
        -> GroupTable?
    {
        do { return try await GroupTable(client, context, allowsConflict: allowsConflict) } catch let error
            as RaftClientError
            where error.code == .refused
        { return nil }
    }

    private enum Answers {
        case nodes(ClusterStatus)
        case hosts(GroupTable)

        /// Whether links are just being tested, or groups may just be created, deleted or handed over.
        var mayBeSettling: Bool {
            switch self {
            case .nodes(let cluster):
                cluster.nodes.allSatisfy { $0.status != nil }
                    && cluster.nodes.contains { $0.status?.links?.missing.isEmpty == false }
            case .hosts(let table): table.lists.count == table.hosts.count
            }
        }

        func requireMembers(_ ids: Set<NodeID>) throws(Failure) {
            switch self {
            case .nodes(let cluster):
                guard let members = cluster.leading?.members.map(\.id), let id = ids.subtracting(members).min() else {
                    return
                }
                throw Failure(.absent, "node \(id) is not a member; the members are \(members)")
            case .hosts(let table):
                let known = table.lists.map(\.host) + table.rows.flatMap(\.replica.voters)
                guard let id = ids.subtracting(known).min() else { return }
                throw Failure(.absent, "no group has a host \(id), and none answers with that id")
            }
        }

        func refusal(ofStopping ids: Set<NodeID>, after earlier: Answers? = nil) -> String? {
            switch (self, earlier) {
            case (.nodes(let cluster), _): cluster.refusal(ofStopping: ids)
            case (.hosts(let table), .hosts(let earlier)?): table.refusal(ofStopping: ids, after: earlier)
            case (.hosts(let table), _): table.refusal(ofStopping: ids)
            }
        }
    }
}
