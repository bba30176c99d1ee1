internal import Raft

// Clients with sessions that propose in batches, as a node does for its remote clients. A command that is repeated joins
// another batch, and each result passes the checks of a single command.

extension Workload {
    /// The batches of a run, and what has happened to them.
    struct BatchRecord {
        var count = 0
        /// The processes that have not answered a batch, by its number.
        var open: [Int: ProcessLifetime] = [:]
        /// Some commands have got an output, and others an error.
        var splitCount = 0
        /// Some commands have got their output for the second time.
        var repeatedCount = 0
        /// The node has lost its leadership before all commands were committed.
        var cutCount = 0
        /// The same for the leader to which the node has forwarded the batch.
        var forwardedCutCount = 0
    }

    func joinBatch(_ command: Command, _ client: SessionClient) {
        client.lane.append(command)
        guard client.lane.count == 1 else { return }
        scheduler.schedule(after: Int64(draw(draw(2) == 0 ? 100_000 : 30_000_000))) { [self] in
            // The checker may have been told that a command which the client has given up had no effect. A command can be
            // in the lane twice, and a node that refuses the first at once can make the client give up.
            let isWanted = { (command: Command) in !command.isOver || command.output != nil }
            var rest = exchange(&client.lane, with: []).filter(isWanted)
            while !rest.isEmpty {
                let count = draw(3) == 0 ? 1 + Int(draw(UInt64(rest.count))) : rest.count
                send(Array(rest.prefix(count)), client)
                rest = rest.dropFirst(count).filter(isWanted)
            }
        }
    }

    private func send(_ commands: [Command], _ client: SessionClient) {
        guard let target = pick(client), let node = target.storeNode, let lifetime = target.lifetime else {
            for command in commands { retry(command, client) }
            return
        }
        propose(commands, client, at: target, node, lifetime)
        if draw(8) == 0, commands.allSatisfy({ !$0.isOver }) { send(commands, client) }
    }

    private func propose(
        _ commands: [Command], _ client: SessionClient, at target: SimulatedNode, _ node: RaftNode<SimulatedStore>,
        _ lifetime: ProcessLifetime
    ) {
        batches.count += 1
        let number = batches.count
        batches.open[number] = lifetime
        let completions = commands.map { beginAttempt($0, client) }
        let encoded = commands.map { command in
            var bytes: [UInt8] = []
            command.command.encode(into: &bytes)
            var encoded = EncodedCommand(bytes, requiredVersion: 0, session: command.request)
            encoded.takesStoredReply = draw(8) > 0
            return encoded
        }
        let timeout: Duration? = draw(3) == 0 ? .nanoseconds(1 + draw(UInt64(profile.patience))) : nil
        let options = ProposalOptions(timeout: timeout, forwarding: forwarding())
        let isForwarded = options.forwarding != .never && node.withStatus { $0.role != .leader }
        let once = Once()
        node.propose(encoded, options: options) { output in
            var bytes: [UInt8] = []
            output.encode(into: &bytes)
            return .success(bytes)
        } completion: { [self] replies in
            batches.open[number] = nil
            guard once.claim() else { return checker.fail("I23", "batch \(number) completed twice") }
            guard replies.count == commands.count else {
                return checker.fail("I23", "batch \(number) of \(commands.count) got \(replies.count) replies")
            }
            let results = replies.map(result)
            let outputs = zip(commands, results).compactMap { command, result in
                (try? result.get()).map { (index: $0.index, isOnlyAttempt: command.attempts == 1) }
            }
            let indexes = outputs.filter(\.isOnlyAttempt).map(\.index)
            if case .never = options.forwarding, indexes != indexes.sorted() {
                checker.fail("I18", "the commands of batch \(number) were applied out of order, at \(indexes)")
            }
            if !outputs.isEmpty { client.hint = target.id }
            if commands.count > 1 { count(results, of: commands, isForwarded: isForwarded) }
            for (completion, result) in zip(completions, results) { completion(result) }
        }
    }

    private func count(_ results: [Result<SimulatedStore.Output, RaftError>], of commands: [Command], isForwarded: Bool)
    {
        let errors = results.map { result -> RaftError.Code? in
            if case .failure(let error) = result { error.code } else { nil }
        }
        if errors.contains(nil), errors.contains(where: { $0 != nil }) { batches.splitCount += 1 }
        if zip(commands, errors).contains(where: { $0.output != nil && $1 == nil }) { batches.repeatedCount += 1 }
        guard errors.contains(.outcomeUnknown) else { return }
        if isForwarded { batches.forwardedCutCount += 1 } else { batches.cutCount += 1 }
    }

    private func result(_ reply: EncodedReply) -> Result<SimulatedStore.Output, RaftError> {
        reply.bytes.flatMap { bytes in
            if let output = try? SimulatedStore.Output(decoding: bytes) { return .success(output) }
            checker.fail("I18", "the reply \(Array(bytes)) in a batch is no output")
            return .failure(RaftError(.replyDropped, "the reply cannot be read", outcome: .unknown))
        }
    }
}
