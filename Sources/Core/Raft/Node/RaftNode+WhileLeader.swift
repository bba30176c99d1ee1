extension RaftNode {
    /// Runs `body` each time this node has become leader and has applied every entry of earlier leaders. Its task is
    /// cancelled when the node no longer leads, and must end before the next one begins. Returns when the calling task is
    /// cancelled, the node has stopped, or the service group of its `RaftNodeService` shuts down.
    ///
    /// A leader that is cut off needs up to an election timeout to notice it, so the tasks of two members can overlap. Pass
    /// the term in `ProposalOptions.term`, or to other systems as a fencing token.
    ///
    /// - Throws: the error of `body`, unless the node has lost its leadership by then.
    public func whileLeader(_ body: @escaping @Sendable (Term) async throws -> Void) async throws {
        try await endingAtShutdown { try await self.runInEachTerm(body) }
    }

    /// A service group stops its services one by one, so one that waited for the node to stop would wait for ever.
    package func endingAtShutdown(_ body: @escaping @Sendable () async throws -> Void) async throws {
        guard let shutdown = serviceShutdown.withLock({ $0 }) else { return try await body() }
        try await withThrowingTaskGroup { group in
            group.addTask { try await body() }
            group.addTask { await shutdown.wait() }
            defer { group.cancelAll() }
            try await group.next()
        }
    }

    private func runInEachTerm(_ body: @escaping @Sendable (Term) async throws -> Void) async throws {
        while let term = try? await until({ $0.role == .leader }).currentTerm {
            try await withThrowingTaskGroup(of: Bool.self) { group in
                group.addTask {
                    _ = try? await self.until { !$0.leads(in: term) }
                    return true
                }
                group.addTask {
                    guard await self.confirmLeading(term) else { return false }
                    do { try await body(term) } catch { if await self.confirmLeading(term) { throw error } }
                    return false
                }
                while try await group.next() == false {}
                group.cancelAll()
            }
        }
    }

    /// Whether a quorum confirms the leadership. Then everything before is applied, too.
    private func confirmLeading(_ term: Term) async -> Bool {
        while !Task.isCancelled, withStatus({ $0.leads(in: term) }) {
            if (try? await read { _ in true }) == true { return withStatus { $0.leads(in: term) } }
            _ = try? await until(within: .milliseconds(100)) { !$0.leads(in: term) }
        }
        return false
    }
}

/// How a task learns of the end of its service group.
package struct ServiceShutdown: Sendable {
    /// Returns when the group of the calling task shuts down, or the task is cancelled.
    let wait: @Sendable () async -> Void

    package init(wait: @escaping @Sendable () async -> Void) { self.wait = wait }
}

extension NodeStatus {
    package func leads(in term: Term) -> Bool { role == .leader && currentTerm == term }
}
