extension RaftNode {
    /// Runs `body` each time this node has become leader and has applied every entry of earlier leaders. Its task is
    /// cancelled when the node no longer leads, and must end before the next one begins. Returns when the calling task is
    /// cancelled, the node has stopped, or the task's service group shuts down.
    ///
    /// The writes and proposals of `body` to this node are accepted only in its term, and otherwise fail with
    /// ``RaftError/Code/leaderChanged``. That holds for its child tasks and each `Task` too, but not for `Task.detached`.
    ///
    /// A leader that is cut off needs up to an election timeout to notice it, so the tasks of two members can overlap. Give
    /// other systems the term as a fencing token.
    ///
    /// - Throws: the error of `body`, unless the node has lost its leadership by then.
    public func whileLeader(_ body: @escaping @Sendable (Term) async throws -> Void) async throws {
        try await endingAtShutdown { try await self.runInEachTerm(body) }
    }

    /// Cancels `body` when the service group of the calling task shuts down.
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
                    let fence = TermFence(node: self.mailbox, term: term, outer: TermFence.current)
                    do { try await TermFence.$current.withValue(fence) { try await body(term) } } catch {
                        if await self.confirmLeading(term) { throw error }
                    }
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

/// Ties the commands that a task gives one node to one term.
final class TermFence: Sendable {
    @TaskLocal static var current: TermFence?

    /// The program's node and the one underneath share their mailbox.
    private let node: MessageQueue<Message>
    private let term: Term
    /// That of an enclosing `whileLeader`, as for another group.
    private let outer: TermFence?

    init(node: MessageQueue<Message>, term: Term, outer: TermFence?) {
        self.node = node
        self.term = term
        self.outer = outer
    }

    /// Nil outside this node's `whileLeader`.
    static func term(for node: MessageQueue<Message>) -> Term? {
        var fence = current
        while let next = fence, next.node !== node { fence = next.outer }
        return fence?.term
    }
}

extension ProposalOptions {
    func fenced(for node: MessageQueue<Message>) -> ProposalOptions {
        var options = self
        if term == nil { options.term = TermFence.term(for: node) }
        return options
    }
}

extension NodeStatus {
    package func leads(in term: Term) -> Bool { role == .leader && currentTerm == term }
}
