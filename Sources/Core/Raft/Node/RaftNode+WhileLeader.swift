extension RaftNode {
    /// Runs `body` each time this node has become leader and has applied every entry of earlier leaders. Its task is
    /// cancelled when the node no longer leads, and must end before the next one begins. Returns when the calling task is
    /// cancelled or the node has stopped.
    ///
    /// A leader that is cut off needs up to an election timeout to notice it, so the tasks of two members can overlap. Pass
    /// the term in `ProposalOptions.term`, or to other systems as a fencing token.
    ///
    /// - Throws: the error of `body`, unless the node has lost its leadership by then.
    public func whileLeader(_ body: @escaping @Sendable (Term) async throws -> Void) async throws {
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

extension NodeStatus {
    package func leads(in term: Term) -> Bool { role == .leader && currentTerm == term }
}
