package import Raft

/// How a client's message would affect the memory use of its group.
package enum MessageDemand: Sendable {
    /// It was applied before, and only gets its reply again.
    case repetition
    /// It changes an actor that exists.
    case change
    /// It creates an actor or an idempotency key.
    case creation
}

extension ActorGroup {
    func demand(of command: Command, caller: String?, in context: ApplicationContext<Self>) -> MessageDemand {
        if command.key != nil {
            return Self.knowsKey(of: command, caller: caller, in: context) ? .repetition : .creation
        }
        return table(of: command.kind).birth(of: ActorID(command.id)) == nil ? .creation : .change
    }
}

extension ApplicationEngine {
    /// Finds the demand of each command. The read is linearizable, so it sees what earlier leaders have applied.
    ///
    /// - Parameter sessions: one for each command.
    package func findDemands(
        of commands: [Machine.Command], in sessions: [SessionRequest?], for caller: String?, timeout: Duration?,
        completion: @escaping @Sendable (Result<[MessageDemand], RaftError>) -> Void
    ) {
        guard let actors = Machine.actorHooks else { return completion(.success(commands.map { _ in .change })) }
        raft.readState(.linearizable, timeout: timeout) { [raft] machine in
            let application = machine.application
            let context = machine.context
            let demands = commands.map { actors.demand(application, $0, caller, context) }
            // A message that was applied may have removed its actor.
            raft.findRepetitions(among: sessions) { repetitions in
                completion(.success(zip(repetitions, demands).map { $0 ? .repetition : $1 }))
            }
        } failure: {
            completion(.failure($0))
        }
    }
}
