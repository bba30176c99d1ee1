// The calls of a program's node, translated for the node underneath.

extension NodeEngine {
    private func admittedEntry(_ command: Served.Command, for caller: String?) throws(RaftError) -> Replicated.Command {
        if let refusal = admissionRefusal(of: command) { throw refusal }
        return entry(command, for: caller)
    }

    // MARK: Writes

    func write(
        _ command: Served.Command, key: KeyHeader?, timeout: Duration, entry: AppliedEntry?
    ) async throws(RaftError) -> Served.Output {
        do {
            let written = try await raft.write(
                admittedEntry(command, for: nil), key: key, timeout: timeout, entry: entry)
            return try output(in: written, for: nil)
        } catch {
            throw error.noted()
        }
    }

    /// `write` without a task. `completion` is called once, on any thread.
    package func write(
        _ command: Served.Command, for caller: String?, key: KeyHeader? = nil, timeout: Duration, wantsID: Bool,
        completion: @escaping @Sendable (Result<(output: Served.Output, id: LogID?), RaftError>) -> Void
    ) {
        let entry: Replicated.Command
        do { entry = try admittedEntry(command, for: caller) } catch { return completion(.failure(error)) }
        raft.write(entry, key: key, timeout: timeout, wantsID: wantsID) { [self] result in
            completion(
                Result { () throws(RaftError) in
                    let written = try result.get()
                    return (try output(in: written.output, for: caller), written.id)
                })
        }
    }

    // MARK: Single attempts

    func propose(_ command: Served.Command, options: ProposalOptions) async throws(RaftError) -> Served.Output {
        do {
            return try output(in: await raft.propose(admittedEntry(command, for: nil), options: options), for: nil)
        } catch {
            throw error.noted()
        }
    }

    /// `propose` without a task. `completion` is called once, on any thread.
    package func propose(
        _ command: Served.Command, for caller: String?, options: ProposalOptions,
        completion: @escaping @Sendable (Result<Served.Output, RaftError>) -> Void
    ) {
        let entry: Replicated.Command
        do { entry = try admittedEntry(command, for: caller) } catch { return completion(.failure(error)) }
        raft.propose(entry, options: options) { [self] result in
            completion(Result { () throws(RaftError) in try output(in: result.get(), for: caller) })
        }
    }

    func propose(all commands: [Served.Command], options: ProposalOptions) async -> [Result<Served.Output, RaftError>] {
        let entries = commands.map { command in Result { () throws(RaftError) in try admittedEntry(command, for: nil) }
        }
        var results = await raft.propose(all: entries.compactMap { try? $0.get() }, options: options)[...]
        return entries.map { entry in
            Result { () throws(RaftError) in
                _ = try entry.get()
                return try output(in: results.removeFirst().get(), for: nil)
            }
            .mapError { $0.noted() }
        }
    }

    // MARK: Reads

    func makeRead(
        _ repetition: ReadRepetition?, body: @escaping @Sendable (borrowing Served) -> Void,
        failure: @escaping @Sendable (RaftError) -> Void
    ) -> PendingCall {
        raft.makeRead(repetition, body: { Self.read($0, body) }, failure: failure)
    }

    func makeIndexedRead(
        _ body: @escaping RaftNode<Served>.IndexedRead, failure: @escaping @Sendable (RaftError) -> Void
    ) -> PendingCall {
        raft.makeIndexedRead({ machine, index in Self.read(machine) { body($0, index) } }, failure: failure)
    }
}
